//! `ackdrop reset`: start again from zero.

use http::Method;

use super::table::printable;
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};

/// The arguments of `ackdrop reset`.
///
/// A reset clears objects, keys, counts, journal, mails, deliveries and the rules added by the API. Rules from the file, flags and
/// environment start again.
#[derive(Debug, clap::Args)]
pub struct Reset {
    /// What to keep, so that a receiver of webhooks such as n8n's Stripe Trigger stays registered
    #[arg(long, value_name = "WHAT", value_parser = ["endpoints"])]
    keep: Option<String>,
    #[command(flatten)]
    target: SuiteTarget,
}

impl Reset {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        let keep = self.keep.map(|keep| format!("?keep={keep}"));
        let path = format!("/_reset{}", keep.unwrap_or_default());
        let (body, answer) = client.json(Method::POST, &path, None).await?;
        if client.json {
            console.out.write_all(&body)?;
            writeln!(console.out)?;
        } else {
            writeln!(console.out, "reset")?;
            let gone = answer["took"]["webhook_endpoints"].as_array();
            for endpoint in gone.into_iter().flatten() {
                writeln!(
                    console.out,
                    "gone: the webhook endpoint {}; in n8n, switch its workflow off and on, or next time use --keep endpoints",
                    printable(&endpoint["url"])
                )?;
            }
        }
        Ok(CommandOutcome::Success)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{CommandError, CommandOutcome};
    use crate::cli::testing::Stub;
    use crate::client::ClientError;

    #[tokio::test]
    async fn one_scope_or_everything_is_reset() {
        let stub = Stub::answering(200, json!({"generation": 2})).await;
        let (ended, text) = stub.run(&["reset", "--scope", "alice"]).await;
        assert_eq!((ended.unwrap(), text.as_str()), (CommandOutcome::Success, "reset\n"));
        assert_eq!(stub.run(&["reset", "--json"]).await.1, "{\"generation\":2}\n");
        assert_eq!(stub.seen(), ["POST /_reset?scope=alice - ", "POST /_reset - "]);
    }

    #[tokio::test]
    async fn a_lost_webhook_endpoint_is_named() {
        let took = json!({"webhook_endpoints": [{"url": "http://n8n/hook"}]});
        let stub = Stub::answering(200, json!({"generation": 2, "took": took})).await;
        assert!(stub.run(&["reset"]).await.1.contains("http://n8n/hook"));
        stub.run(&["reset", "--keep", "endpoints"]).await.0.unwrap();
        assert_eq!(stub.seen()[1], "POST /_reset?keep=endpoints - ");
    }

    #[tokio::test]
    async fn a_suite_that_says_no_is_believed() {
        let stub = Stub::answering(401, json!({"error": {"message": "the token is wrong"}})).await;
        let (ended, text) = stub.run(&["reset"]).await;
        let error = ended.unwrap_err();
        assert!(
            matches!(error, CommandError::Suite(ClientError::Refused(_)))
                && error.to_string() == "the token is wrong"
                && text.is_empty()
        );
    }
}
