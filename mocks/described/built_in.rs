//! The provider files that are built in. Parsing all of them would double the time of a start, so each is parsed when it is first needed.

use std::ops::Deref;
use std::sync::{Arc, LazyLock, OnceLock};

use serde::Deserialize;

use super::{Description, template};
use crate::attempt::ProviderInfo;

const FILES: &[&str] = &[
    include_str!("files/adyen.toml"),
    include_str!("files/airtable.toml"),
    include_str!("files/brevo.toml"),
    include_str!("files/discord.toml"),
    include_str!("files/hubspot.toml"),
    include_str!("files/mailgun.toml"),
    include_str!("files/notion.toml"),
    include_str!("files/outlook.toml"),
    include_str!("files/paypal.toml"),
    include_str!("files/pinecone.toml"),
    include_str!("files/postmark.toml"),
    include_str!("files/qdrant.toml"),
    include_str!("files/resend.toml"),
    include_str!("files/sendgrid.toml"),
    include_str!("files/ses.toml"),
    include_str!("files/slack.toml"),
    include_str!("files/sqs.toml"),
    include_str!("files/square.toml"),
    include_str!("files/supabase.toml"),
    include_str!("files/telegram.toml"),
    include_str!("files/twilio.toml"),
    include_str!("files/whatsapp.toml"),
];

pub(super) static BUILT_IN: LazyLock<Vec<BuiltInFile>> =
    LazyLock::new(|| FILES.iter().copied().map(BuiltInFile::new).collect());

#[derive(Debug)]
pub(super) struct BuiltInFile {
    text: &'static str,
    /// Only the name and the hosts.
    routing_info: ProviderInfo,
    description: OnceLock<Arc<Description>>,
}

/// The first lines of a file, up to its hosts.
#[derive(Deserialize)]
struct FileHead {
    name: String,
    hosts: Vec<String>,
}

impl BuiltInFile {
    fn new(text: &'static str) -> Self {
        let head = text.find("\nhosts = [").and_then(|hosts| {
            let end = hosts + text[hosts..].find(']')?;
            toml::from_str::<FileHead>(&text[..=end]).ok()
        });
        let FileHead { name, hosts } = head.expect("a file of ours begins with its name and hosts");
        let hosts: Vec<_> = hosts.into_iter().map(|host| &*host.leak()).collect();
        Self {
            text,
            routing_info: ProviderInfo {
                name: name.leak(),
                hosts: hosts.leak(),
                ..ProviderInfo::DEFAULT
            },
            description: OnceLock::new(),
        }
    }

    pub(super) fn description(&self) -> &Arc<Description> {
        self.description.get_or_init(|| {
            // A test checks their templates.
            let parsed = template::unchecked(|| Description::parse(self.text));
            Arc::new(parsed.expect("a file of ours is valid"))
        })
    }
}

/// A description that may not be parsed yet.
#[derive(Debug)]
pub(super) enum LazyDescription {
    Parsed(Arc<Description>),
    BuiltIn(&'static BuiltInFile),
}

impl LazyDescription {
    pub(super) fn routing_info(&self) -> &'static ProviderInfo {
        match self {
            Self::Parsed(description) => description.info,
            Self::BuiltIn(file) => &file.routing_info,
        }
    }
}

impl Deref for LazyDescription {
    type Target = Description;

    fn deref(&self) -> &Description {
        match self {
            Self::Parsed(description) => description,
            Self::BuiltIn(file) => file.description(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_built_in_files_pass_the_checks_of_a_users_file() {
        for text in FILES {
            Description::parse(text).unwrap();
        }
    }

    #[test]
    fn the_head_of_a_file_routes_as_the_whole_file_does() {
        let routing = |info: &ProviderInfo| (info.name, info.hosts, info.paths, info.scope_prefixes);
        for text in FILES {
            let file = BuiltInFile::new(text);
            assert!(file.description.get().is_none());
            assert_eq!(routing(&file.routing_info), routing(file.description().info));
        }
    }
}
