//! Optional fields that few customers have. Separate, so that the other customers stay small.

use serde::Serialize;

use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::params::{FieldChange, Params};

type Text = Option<Box<str>>;

/// A customer's preferences for language, tax and invoices.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Preferences {
    pub(crate) business_name: Text,
    pub(crate) individual_name: Text,
    pub(crate) invoice_prefix: Text,
    pub(crate) locales: Vec<Box<str>>,
    pub(crate) tax_exempt: Option<&'static str>,
    /// Oldest first.
    pub(crate) tax_ids: Vec<std::sync::Arc<super::TaxId>>,
    pub(crate) custom_fields: Option<Vec<CustomField>>,
    pub(crate) footer: Text,
    pub(crate) rendering: Option<Rendering>,
}

/// A custom field on invoices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct CustomField {
    name: Box<str>,
    value: Box<str>,
}

/// The rendering options of invoices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Rendering {
    amount_tax_display: Option<&'static str>,
    template: Text,
}

/// The largest number of locales.
const MOST: usize = 20;
const MOST_CUSTOM_FIELDS: usize = 4;

impl Preferences {
    /// Updates a customer's preferences from parameters. Empty preferences become `None`.
    pub(crate) fn change(to: &mut Option<Box<Self>>, params: &Params<'_>) -> StripeResult<()> {
        let mut own = to.as_deref().cloned().unwrap_or_default();
        own.merge(params)?;
        *to = (own != Self::default()).then(|| own.into());
        Ok(())
    }

    fn merge(&mut self, params: &Params<'_>) -> StripeResult<()> {
        params.change("business_name")?.apply(&mut self.business_name);
        params.change("individual_name")?.apply(&mut self.individual_name);
        if let Some(prefix) = params.text("invoice_prefix")? {
            self.invoice_prefix = Some(check_prefix(prefix)?.into());
        }
        if params.has("preferred_locales") {
            let locales = params.list("preferred_locales")?;
            check_number(locales.len(), MOST, "preferred_locales")?;
            self.locales = locales.into_iter().map(Into::into).collect();
        }
        match params.change("tax_exempt")? {
            FieldChange::Keep => {}
            FieldChange::Clear => self.tax_exempt = None,
            FieldChange::Set(_) => self.tax_exempt = params.one_of("tax_exempt", &["exempt", "none", "reverse"])?,
        }
        match params.nested("invoice_settings")? {
            Some(settings) => self.merge_settings(&settings),
            None => Ok(()),
        }
    }

    fn merge_settings(&mut self, settings: &Params<'_>) -> StripeResult<()> {
        settings.change("footer")?.apply(&mut self.footer);
        match settings.nested_change("custom_fields")? {
            FieldChange::Keep => {}
            FieldChange::Clear => self.custom_fields = None,
            FieldChange::Set(_) => {
                let fields = settings.hashes("custom_fields")?;
                check_number(fields.len(), MOST_CUSTOM_FIELDS, &settings.name("custom_fields"))?;
                self.custom_fields = Some(fields.iter().map(CustomField::read).collect::<StripeResult<_>>()?);
            }
        }
        match settings.nested_change("rendering_options")? {
            FieldChange::Keep => {}
            FieldChange::Clear => self.rendering = None,
            FieldChange::Set(given) => {
                given.only("amount_tax_display template")?;
                let own = self.rendering.get_or_insert_default();
                match given.change("amount_tax_display")? {
                    FieldChange::Keep => {}
                    FieldChange::Clear => own.amount_tax_display = None,
                    FieldChange::Set(_) => {
                        let allowed = ["exclude_tax", "include_inclusive_tax"];
                        own.amount_tax_display = given.one_of("amount_tax_display", &allowed)?;
                    }
                }
                given.change("template")?.apply(&mut own.template);
            }
        }
        Ok(())
    }
}

impl CustomField {
    pub(crate) fn read(params: &Params<'_>) -> StripeResult<Self> {
        params.only("name value")?;
        Ok(Self {
            name: params.required("name")?.into(),
            value: params.required("value")?.into(),
        })
    }
}

fn check_prefix(prefix: &str) -> StripeResult<&str> {
    let fits = |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit();
    if (1..=12).contains(&prefix.len()) && prefix.bytes().all(fits) {
        return Ok(prefix);
    }
    Err(StripeError::invalid(
        "Invoice number prefix must be 1–12 uppercase letters or numbers.",
    ))
}

fn check_number(number: usize, most: usize, param: &str) -> StripeResult<()> {
    if number <= most {
        return Ok(());
    }
    Err(StripeError::invalid(format!("Array {param} exceeded maximum {most} allowed elements.")).param(param))
}
