//! `ackdrop stripe trigger`: causes one of Stripe's events, with the objects that it is about.

use std::collections::BTreeMap;

use clap::Subcommand;
use clap::builder::{PossibleValuesParser, RangedU64ValueParser};
use http::Method;
use serde_json::{Value, json};

use super::table::aligned;
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};
use crate::mocks::stripe::trigger::{MAX_COPIES, event_names};

/// The path of the admin API that triggers an event.
pub(super) const TRIGGER_PATH: &str = "/_stripe/trigger";

/// The arguments of `ackdrop stripe`.
#[derive(Debug, clap::Args)]
pub(super) struct Stripe {
    #[command(subcommand)]
    action: StripeCommand,
    #[command(flatten)]
    target: SuiteTarget,
}

#[derive(Debug, Subcommand)]
enum StripeCommand {
    /// Create the objects behind an event, and deliver its events to your webhook endpoints; the objects count as no effects
    Trigger(Trigger),
}

#[derive(Debug, clap::Args)]
struct Trigger {
    /// The event
    #[arg(value_parser = PossibleValuesParser::new(event_names()))]
    event: String,
    /// Your customer, which is created if it does not exist [default: a new one]
    #[arg(long, value_name = "ID")]
    customer: Option<String>,
    /// The email of a customer that is created
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// The amount, in the currency's smallest unit [default: 1099]
    #[arg(long, value_name = "AMOUNT")]
    amount: Option<u64>,
    /// The currency [default: usd]
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Your price for Checkout or a subscription, instead of an amount
    #[arg(long, value_name = "ID", conflicts_with_all = ["amount", "currency"])]
    price: Option<String>,
    /// Your own reference for a Checkout Session
    #[arg(long, value_name = "TEXT")]
    client_reference_id: Option<String>,
    /// Metadata of the event's object; repeatable
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    metadata: Vec<(String, String)>,
    /// Deliver each event so many times, one delivery after the other; 2 without a number
    #[arg(long, value_name = "COUNT", num_args = 0..=1, default_missing_value = "2",
          value_parser = RangedU64ValueParser::<u32>::from(1..=u64::from(MAX_COPIES)))]
    copies: Option<u32>,
    /// Deliver the events one after the other, in a random order that is not their own
    #[arg(long)]
    shuffle: bool,
}

impl Stripe {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        let StripeCommand::Trigger(trigger) = self.action;
        let (body, result) = client.json(Method::POST, TRIGGER_PATH, Some(&trigger.fields())).await?;
        let events = result["events"].as_array().map_or(&[][..], Vec::as_slice);
        if client.json {
            console.out.write_all(body.trim_ascii_end())?;
            writeln!(console.out)?;
        } else {
            console.out.write_all(render(&result["event"], events).as_bytes())?;
        }
        let mut named = events.iter().filter(|event| event["id"] == result["event"]["id"]);
        if named.any(|event| event["endpoints"] == 0) {
            console.say(&format!(
                "ackdrop: no webhook endpoint gets {}; start the server with --stripe-webhook URL",
                trigger.event
            ));
        }
        Ok(CommandOutcome::Success)
    }
}

impl Trigger {
    fn fields(&self) -> Value {
        let metadata: BTreeMap<_, _> = self.metadata.iter().cloned().collect();
        json!({
            "event": self.event,
            "customer": self.customer,
            "email": self.email,
            "amount": self.amount,
            "currency": self.currency,
            "price": self.price,
            "client_reference_id": self.client_reference_id,
            "metadata": metadata,
            "copies": self.copies,
            "shuffle": self.shuffle,
        })
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE, such as order=17")?;
    Ok((key.to_owned(), value.to_owned()))
}

fn render(named: &Value, events: &[Value]) -> String {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let row = |event: &Value| vec![text(&event["type"]), text(&event["id"]), event["endpoints"].to_string()];
    let header = ["event", "id", "endpoints"].map(str::to_owned).to_vec();
    let rows: Vec<_> = [header].into_iter().chain(events.iter().map(row)).collect();
    let (kind, object) = (text(&named["type"]), text(&named["data"]["object"]["id"]));
    format!("Triggered {kind} for {object}.\n\n{}", aligned(&rows, &[0, 1]))
}
