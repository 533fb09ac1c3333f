//! Addresses, billing details and shipping: parsed from parameters, and shown in several objects.

use serde::Serialize;

use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::params::{FieldChange, Params};

type Text = Option<Box<str>>;

/// A postal address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Address {
    city: Text,
    country: Text,
    line1: Text,
    line2: Text,
    pub(crate) postal_code: Text,
    state: Text,
}

/// Billing details.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Billing {
    pub(crate) address: Address,
    pub(crate) email: Text,
    pub(crate) name: Text,
    pub(crate) phone: Text,
    tax_id: Text,
}

/// Shipping details.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Shipping {
    address: Address,
    carrier: Text,
    name: Text,
    phone: Text,
    tracking_number: Text,
}

impl Address {
    /// Returns the address of a buyer who has to enter one, and for whom the test names none.
    pub(crate) fn sample() -> Self {
        Self {
            city: Some("San Francisco".into()),
            country: Some("US".into()),
            line1: Some("1 Test Street".into()),
            line2: None,
            postal_code: Some("94103".into()),
            state: Some("CA".into()),
        }
    }

    fn merge(&mut self, params: &Params<'_>) -> StripeResult<()> {
        params.only("city country line1 line2 postal_code state")?;
        params.change("city")?.apply(&mut self.city);
        params.change("country")?.apply(&mut self.country);
        params.change("line1")?.apply(&mut self.line1);
        params.change("line2")?.apply(&mut self.line2);
        params.change("postal_code")?.apply(&mut self.postal_code);
        params.change("state")?.apply(&mut self.state);
        Ok(())
    }

    /// Updates an address from the parameter with this name.
    pub(crate) fn change(to: &mut Option<Box<Self>>, params: &Params<'_>, name: &str) -> StripeResult<()> {
        match params.nested_change(name)? {
            FieldChange::Keep => {}
            FieldChange::Clear => *to = None,
            FieldChange::Set(given) => {
                let mut address = to.take().unwrap_or_default();
                address.merge(&given)?;
                *to = Some(address);
            }
        }
        Ok(())
    }
}

impl Billing {
    /// Updates billing details from the parameter `billing_details`.
    pub(crate) fn merge(&mut self, params: &Params<'_>) -> StripeResult<()> {
        let Some(given) = params.nested("billing_details")? else {
            return Ok(());
        };
        given.only("address email name phone tax_id")?;
        given.change("email")?.apply(&mut self.email);
        given.change("name")?.apply(&mut self.name);
        given.change("phone")?.apply(&mut self.phone);
        given.change("tax_id")?.apply(&mut self.tax_id);
        match given.nested_change("address")? {
            FieldChange::Keep => Ok(()),
            FieldChange::Clear => {
                self.address = Address::default();
                Ok(())
            }
            FieldChange::Set(address) => self.address.merge(&address),
        }
    }

    /// Parses the billing details in a hash of card parameters.
    pub(crate) fn of_card(params: &Params<'_>) -> StripeResult<Self> {
        let mut billing = Self::default();
        billing.merge_card(params)?;
        Ok(billing)
    }

    /// Updates the billing details from card parameters.
    pub(crate) fn merge_card(&mut self, params: &Params<'_>) -> StripeResult<()> {
        params.change("name")?.apply(&mut self.name);
        let address = &mut self.address;
        params.change("address_city")?.apply(&mut address.city);
        params.change("address_country")?.apply(&mut address.country);
        params.change("address_line1")?.apply(&mut address.line1);
        params.change("address_line2")?.apply(&mut address.line2);
        params.change("address_state")?.apply(&mut address.state);
        params.change("address_zip")?.apply(&mut address.postal_code);
        Ok(())
    }

    /// Updates the billing details from a source's parameter `owner`.
    pub(crate) fn merge_owner(&mut self, params: &Params<'_>) -> StripeResult<()> {
        let Some(given) = params.nested("owner")? else {
            return Ok(());
        };
        given.only("address email name phone")?;
        given.change("email")?.apply(&mut self.email);
        given.change("name")?.apply(&mut self.name);
        given.change("phone")?.apply(&mut self.phone);
        match given.nested("address")? {
            Some(address) => self.address.merge(&address),
            None => Ok(()),
        }
    }

    /// Returns the address in the order of card fields: city, country, line1, line2, state, zip.
    pub(crate) fn lines(&self) -> [Option<&str>; 6] {
        let a = &self.address;
        [&a.city, &a.country, &a.line1, &a.line2, &a.state, &a.postal_code].map(|t| t.as_deref())
    }

    /// Returns the billing details, or `None` if they are empty.
    pub(crate) fn unless_empty(self) -> Option<std::sync::Arc<Self>> {
        (self != Self::default()).then(|| self.into())
    }
}

impl Shipping {
    /// Updates shipping details from the parameter `shipping`.
    pub(crate) fn change(to: &mut Option<Box<Self>>, params: &Params<'_>) -> StripeResult<()> {
        let given = match params.nested_change("shipping")? {
            FieldChange::Keep => return Ok(()),
            FieldChange::Clear => {
                *to = None;
                return Ok(());
            }
            FieldChange::Set(given) => given,
        };
        given.only("address carrier name phone tracking_number")?;
        if let Some(needed) = ["address", "name"].into_iter().find(|name| !given.has(name)) {
            return Err(StripeError::missing(&given.name(needed)));
        }
        let mut shipping = to.take().unwrap_or_default();
        if let Some(address) = given.nested("address")? {
            shipping.address.merge(&address)?;
        }
        given.change("carrier")?.apply(&mut shipping.carrier);
        given.change("name")?.apply(&mut shipping.name);
        given.change("phone")?.apply(&mut shipping.phone);
        given.change("tracking_number")?.apply(&mut shipping.tracking_number);
        *to = Some(shipping);
        Ok(())
    }
}

/// The account that owes an automatic tax.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Liability {
    r#type: &'static str,
}

impl Liability {
    pub(crate) fn of(has_automatic_tax: bool) -> Option<Self> {
        has_automatic_tax.then_some(Self { r#type: "self" })
    }
}

/// The `trial_settings` of a subscription.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct TrialSettings {
    end_behavior: EndBehavior,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct EndBehavior {
    billing_cycle_anchor: &'static str,
    missing_payment_method: &'static str,
}

impl TrialSettings {
    pub(crate) fn new(missing_payment_method: &'static str) -> Self {
        Self {
            end_behavior: EndBehavior {
                billing_cycle_anchor: "now",
                missing_payment_method,
            },
        }
    }
}
