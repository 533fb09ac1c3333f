//! Made-up credentials, of every kind that n8n knows.

use std::collections::BTreeMap;

use http::Method;
use serde_json::{Map, Value, json};

use super::N8nError;
use super::bundle::Bundle;
use super::flow::name;
use super::process::N8n;

/// The mail server and the other services of the suite, by the names of its variables.
type Variables = BTreeMap<String, String>;

/// Gives each node of a bundle the credentials that it needs: the one that was chosen for its server, and dummies for all else.
pub(super) async fn assign(n8n: &N8n, bundle: &mut Bundle) -> Result<(), N8nError> {
    let all = &n8n.catalog.credentials;
    let mut made = n8n.credentials.lock().await;
    for (at, member) in bundle.members.iter_mut().enumerate() {
        for node in &mut member.flow.nodes {
            let mut used = Map::new();
            for kind in bundle.types.credentials(node) {
                if description(all, &kind).is_null() {
                    continue;
                }
                let given = bundle.credentials.data(at, name(node), &kind).cloned();
                let key = json!([kind, given]).to_string();
                if !made.contains_key(&key) {
                    let data = given.unwrap_or_else(|| made_up(all, &kind, &n8n.variables, &|| rsa_key(n8n)));
                    let credential = json!({"name": kind, "type": kind, "data": data});
                    let created = n8n
                        .api
                        .call(Method::POST, "/rest/credentials", Some(&credential))
                        .await?;
                    made.insert(key.clone(), json!({"id": created["id"], "name": kind}));
                }
                used.insert(kind, made[&key].clone());
            }
            node["credentials"] = Value::Object(used);
        }
    }
    Ok(())
}

fn rsa_key(n8n: &N8n) -> String {
    let script = "console.log(require('crypto').generateKeyPairSync('rsa', {modulusLength: 2048}).privateKey.export({type: 'pkcs8', format: 'pem'}))";
    let node = Some(n8n.program.folder.join("node")).filter(|node| node.exists());
    let output = std::process::Command::new(node.unwrap_or_else(|| "node".into()))
        .args(["-e", script])
        .output();
    output
        .map(|output| String::from_utf8_lossy(&output.stdout).into_owned())
        .unwrap_or_default()
}

/// Returns whether such a credential is for a server that has no mock.
pub(super) fn needs_server(all: &[Value], name: &str) -> bool {
    name != "smtp" && is_direct(all, name)
}

/// Makes up the data of a credential from n8n's description of its kind.
fn made_up(all: &[Value], name: &str, variables: &Variables, rsa_key: &dyn Fn() -> String) -> Value {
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
        // Nothing listens there: a server that is not the suite's must never be reached.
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
    let properties = description(all, name)["properties"].as_array().into_iter().flatten();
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
    for property in kind["properties"].as_array().into_iter().flatten() {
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
    for parent in kind["extends"].as_array().into_iter().flatten() {
        is_oauth |= fill(data, all, parent.as_str().unwrap_or_default());
    }
    is_oauth
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::made_up;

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
            let data = made_up(&all, "shop", &BTreeMap::new(), &String::new);
            assert_eq!(data[name], expected);
        }
    }
}
