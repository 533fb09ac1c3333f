//! Made-up credentials, of every kind that n8n knows.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::n8n::model::list;

/// The mail server and the other services of ackdrop, by the names of its variables.
type Variables = BTreeMap<String, String>;

/// Returns the types of credential that are for a server without a mock.
pub(crate) fn server_credential_types(all: &[Value]) -> BTreeSet<String> {
    let names = all.iter().filter_map(|kind| kind["name"].as_str());
    names
        .filter(|name| *name != "smtp" && is_direct(all, name))
        .map(str::to_owned)
        .collect()
}

/// Makes up the data of a credential from n8n's description of its kind.
pub(crate) fn made_up_credential(
    all: &[Value],
    name: &str,
    variables: &Variables,
    rsa_key: &dyn Fn() -> String,
) -> Value {
    let mut data = json!({"allowedHttpRequestDomains": "all"});
    let is_oauth = fill(&mut data, all, name);
    if is_oauth {
        data["clientId"] = json!("fake");
        data["clientSecret"] = json!("fake");
        // Without an expiry the token is never renewed.
        data["oauthTokenData"] = json!({
            "access_token": "fake", "refresh_token": "fake", "token_type": "Bearer", "scope": "",
            "api_domain": "https://www.zohoapis.com", "instance_url": "https://fake.my.salesforce.com",
            "callbackQueryString": {"realmId": "1"}
        });
    }
    if is_direct(all, name) {
        // Nothing listens there: a server that is not ackdrop's must never be reached.
        for field in ["host", "hostname", "server"] {
            data[field] = json!("127.0.0.1");
        }
        data["port"] = json!(1);
        data["brokers"] = json!("127.0.0.1:1");
    }
    let variable = |name: &str| variables.get(name).cloned().unwrap_or_default();
    let own = match name {
        "smtp" => json!({
            "user": variable("SMTP_USER"), "password": variable("SMTP_PASSWORD"), "host": variable("SMTP_HOST"),
            "port": variable("SMTP_PORT").parse::<u16>().unwrap_or_default(), "secure": false, "disableStartTls": true,
            "hostName": "n8n.test"
        }),
        "mailchimpApi" => json!({"apiKey": "fake-us1"}),
        "googleApi" => {
            json!({"email": "robot@example.com", "privateKey": rsa_key(), "inpersonate": false, "region": "us-central1"})
        }
        "ghostAdminApi" => json!({"apiKey": "fake:00"}),
        // With full access, the node first asks for the account by a POST, which would count as a write.
        "dropboxApi" | "dropboxOAuth2Api" => json!({"accessType": "folder"}),
        "s3" => json!({"forcePathStyle": true}),
        "stripeApi" => json!({"secretKey": "sk_test_fake"}),
        "httpHeaderAuth" => json!({"name": "Authorization", "value": "Bearer fake"}),
        "httpQueryAuth" => json!({"name": "key", "value": "fake"}),
        "httpCustomAuth" => json!({"json": "{\"headers\": {\"Authorization\": \"Bearer fake\"}}"}),
        "discordWebhookApi" => json!({"webhookUri": "https://discord.com/api/webhooks/1/fake"}),
        "qdrantApi" => json!({"qdrantUrl": "https://cluster.cloud.qdrant.io"}),
        "supabaseApi" => json!({"host": "https://project.supabase.co", "serviceRole": "fake"}),
        "twilioApi" => json!({"authType": "authToken", "accountSid": "ACfake", "authToken": "fake"}),
        "whatsAppApi" => json!({"accessToken": "fake", "businessAccountId": "1"}),
        _ => json!({}),
    };
    for (field, value) in own.as_object().into_iter().flatten() {
        data[field] = value.clone();
    }
    data
}

/// Returns whether a service with such a credential is called without a proxy: a database, or a mail server.
fn is_direct(all: &[Value], name: &str) -> bool {
    let properties = list(&description(all, name)["properties"]);
    let names: Vec<&str> = properties.filter_map(|property| property["name"].as_str()).collect();
    // Home Assistant has a port too, and speaks HTTP.
    (names.contains(&"port") && name != "homeAssistantApi") || names.contains(&"brokers") || name == "oracleDBApi"
}

fn description<'a>(all: &'a [Value], name: &str) -> &'a Value {
    all.iter().find(|kind| kind["name"] == name).unwrap_or(&Value::Null)
}

/// Fills in the defaults of a kind and of those that it extends. Returns whether it holds a token of OAuth 2.
fn fill(data: &mut Value, all: &[Value], name: &str) -> bool {
    let kind = description(all, name);
    let mut is_oauth = name == "oAuth2Api";
    for property in list(&kind["properties"]) {
        let name = property["name"].as_str().unwrap_or_default();
        if property["type"] == "notice" || !data[name].is_null() {
            continue;
        }
        let lower = name.to_ascii_lowercase();
        // Some want only a part of a host's name, and show it.
        let shown = property["placeholder"].as_str().unwrap_or_default();
        let is_part = lower.contains("subdomain") || !(shown.is_empty() || shown.contains(['/', ' ']));
        data[name] = match property["default"].as_str() {
            Some("") if is_part && !shown.is_empty() => json!(shown),
            Some("") if is_part => json!("fake"),
            Some("") if lower == "endpoint" || ["url", "host", "domain"].iter().any(|word| lower.contains(word)) => {
                json!(format!(
                    "https://{}.example.com",
                    lower.replace(|c: char| !c.is_alphanumeric(), "-")
                ))
            }
            Some("") => json!("fake"),
            _ => property["default"].clone(),
        };
    }
    for parent in list(&kind["extends"]) {
        is_oauth |= fill(data, all, parent.as_str().unwrap_or_default());
    }
    is_oauth
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::made_up_credential;

    #[test]
    fn an_address_is_whole_unless_the_service_wants_a_part() {
        for (name, placeholder, expected) in [
            ("baseUrl", json!(null), "https://baseurl.example.com"),
            (
                "domain",
                json!("https://www.mydomain.com"),
                "https://domain.example.com",
            ),
            ("endpoint", json!(null), "https://endpoint.example.com"),
            ("domain", json!("company"), "company"),
            ("shopSubdomain", json!(null), "fake"),
        ] {
            let property = json!({"name": name, "type": "string", "default": "", "placeholder": placeholder});
            let all = [json!({"name": "shop", "properties": [property]})];
            let data = made_up_credential(&all, "shop", &BTreeMap::new(), &String::new);
            assert_eq!(data[name], expected);
        }
    }
}
