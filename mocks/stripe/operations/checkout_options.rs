//! Parses the options of a session or a payment link: tax, the invoice after a payment, and custom fields.

use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    BuyerField, BuyerFieldKind, CustomField, InvoiceData, SessionMode, SessionOptions,
};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::versions::ApiVersion;

const MOST_FIELDS: usize = 3;
/// The longest value of a custom field.
pub(super) const LONGEST_VALUE: i64 = 255;

pub(super) fn read(params: &Params<'_>, mode: SessionMode, version: ApiVersion<'_>) -> StripeResult<SessionOptions> {
    let updates = |name| match params.nested("customer_update")? {
        Some(update) => Ok(update.one_of(name, &["auto", "never"])? == Some("auto")),
        None => StripeResult::Ok(false),
    };
    let automatic_tax = params.switch("automatic_tax", "address_collection_precision enabled liability")?;
    Ok(SessionOptions {
        automatic_tax: automatic_tax.unwrap_or(false),
        adaptive_pricing: params.switch("adaptive_pricing", "enabled")?,
        managed_payments: params.switch("managed_payments", "enabled")?,
        billing_address_collection: params.one_of("billing_address_collection", &["auto", "required"])?,
        tax_id_collection: tax_id_collection(params)?,
        updates_address: updates("address")?,
        updates_name: updates("name")?,
        invoice: invoice(params, mode)?,
        fields: fields(params)?,
        api_version: version.name().map(Into::into),
    })
}

fn tax_id_collection(params: &Params<'_>) -> StripeResult<Option<&'static str>> {
    if params.switch("tax_id_collection", "enabled required")? != Some(true) {
        return Ok(None);
    }
    let required = params
        .required_hash("tax_id_collection")?
        .one_of("required", &["if_supported", "never"])?;
    Ok(required.or(Some("never")))
}

fn invoice(params: &Params<'_>, mode: SessionMode) -> StripeResult<Option<InvoiceData>> {
    if params.switch("invoice_creation", "enabled invoice_data")? != Some(true) {
        return Ok(None);
    }
    if mode != SessionMode::Payment {
        let message = "You can only enable invoice creation when `mode` is set to `payment`. Invoices are created automatically \
                       when `mode` is set to `subscription`, and are unsupported when set to `setup`.";
        return Err(StripeError::invalid(message).param("invoice_creation"));
    }
    let mut data = InvoiceData::default();
    if let Some(given) = params.required_hash("invoice_creation")?.nested("invoice_data")? {
        given.only("account_tax_ids custom_fields description footer issuer metadata rendering_options")?;
        given.change("description")?.apply(&mut data.description);
        given.change("footer")?.apply(&mut data.footer);
        data.metadata = Metadata::read(&given)?;
        if let FieldChange::Set(_) = given.nested_change("custom_fields")? {
            let fields = given.hashes("custom_fields")?;
            data.custom_fields = Some(fields.iter().map(CustomField::read).collect::<StripeResult<_>>()?);
        }
    }
    Ok(Some(data))
}

fn fields(params: &Params<'_>) -> StripeResult<Vec<BuyerField>> {
    let mut fields: Vec<BuyerField> = Vec::new();
    for given in params.hashes("custom_fields")? {
        let field = field(&given)?;
        if fields.iter().any(|other| other.key == field.key) {
            return Err(StripeError::invalid("Each custom field needs its own `key`.").param(&given.name("key")));
        }
        fields.push(field);
    }
    if fields.len() > MOST_FIELDS {
        let message = format!("Array custom_fields exceeded maximum {MOST_FIELDS} allowed elements.");
        return Err(StripeError::invalid(message).param("custom_fields"));
    }
    Ok(fields)
}

fn field(given: &Params<'_>) -> StripeResult<BuyerField> {
    given.only("dropdown key label numeric optional text type")?;
    // A wrong name or value is reported before a missing one.
    given
        .nested("label")?
        .map_or(Ok(()), |label| label.only("custom type"))?;
    let is_optional = given.boolean("optional")?.unwrap_or(false);
    let kind = given.required_word("type", &["dropdown", "numeric", "text"])?;
    let label = given.required_hash("label")?;
    label.required_word("type", &["custom"])?;
    let key = given.required("key")?;
    if key.contains(['[', ']']) {
        return Err(StripeError::invalid("A custom field's `key` must be alphanumeric.").param(&given.name("key")));
    }
    let mut field = BuyerField {
        key: key.into(),
        label: label.required("custom")?.into(),
        is_optional,
        kind: match kind {
            "dropdown" => BuyerFieldKind::Dropdown(options(&given.required_hash("dropdown")?)?),
            "numeric" => BuyerFieldKind::Numeric,
            _ => BuyerFieldKind::Text,
        },
        default_value: None,
        minimum_length: None,
        maximum_length: None,
    };
    let Some(details) = given.nested(kind)? else {
        return Ok(field);
    };
    field.default_value = details.text("default_value")?.map(Into::into);
    if kind != "dropdown" {
        details.only("default_value maximum_length minimum_length")?;
        (field.minimum_length, field.maximum_length) =
            (details.natural("minimum_length")?, details.amount("maximum_length")?);
    }
    if field.minimum_length.unwrap_or(0) > field.maximum_length.unwrap_or(LONGEST_VALUE).min(LONGEST_VALUE) {
        let message = format!("`minimum_length` must be at most `maximum_length`, and at most {LONGEST_VALUE}.");
        return Err(StripeError::invalid(message).param(&details.name("minimum_length")));
    }
    Ok(field)
}

fn options(dropdown: &Params<'_>) -> StripeResult<Vec<(Box<str>, Box<str>)>> {
    dropdown.only("default_value options")?;
    dropdown.required_hash("options")?;
    let option = |given: &Params<'_>| {
        given.only("label value")?;
        Ok((given.required("label")?.into(), given.required("value")?.into()))
    };
    dropdown.hashes("options")?.iter().map(option).collect()
}
