//! Creates the credentials of a bundle's nodes in n8n.

use http::Method;
use serde_json::{Map, Value, json};

use super::process::N8n;
use crate::n8n::N8nError;
use crate::n8n::prepare::{Bundle, made_up_credential};

impl N8n {
    /// Gives each node the credentials that it needs: the one that was chosen for its server, and dummies for all else.
    pub(crate) async fn assign_credentials(&self, bundle: &mut Bundle) -> Result<(), N8nError> {
        for (at, copy) in bundle.copies.iter_mut().enumerate() {
            for node in &mut copy.graph.nodes {
                let mut used = Map::new();
                for kind in bundle.types.credentials(node) {
                    if self.catalog.credentials.iter().any(|known| known["name"] == kind) {
                        let credential = self
                            .credential(&kind, bundle.credentials.data(at, node.name(), &kind))
                            .await?;
                        used.insert(kind, credential);
                    }
                }
                node.set("credentials", used);
            }
        }
        Ok(())
    }

    /// Returns how a node names the credential with this type and data. Without data, it is a dummy.
    async fn credential(&self, kind: &str, data: Option<&Value>) -> Result<Value, N8nError> {
        let (mut made, key) = (self.credentials.lock().await, json!([kind, data]).to_string());
        if !made.contains_key(&key) {
            let dummy = || made_up_credential(&self.catalog.credentials, kind, &self.variables, &|| rsa_key(self));
            let credential = json!({"name": kind, "type": kind, "data": data.cloned().unwrap_or_else(dummy)});
            let created = self
                .api
                .call(Method::POST, "/rest/credentials", Some(&credential))
                .await?;
            made.insert(key.clone(), json!({"id": created["id"], "name": kind}));
        }
        Ok(made[&key].clone())
    }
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
