//! The words and numbers of a provider file. An invalid one is an error that says what is allowed.

use http::{HeaderName, Method};
use serde::Deserialize;
use time::Duration;

/// The name of a provider.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct ProviderName(pub(super) String);

/// The name of an operation or an effect.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Word(pub(super) String);

/// The name of a host, in lower case. One `*` stands for any part of a name between two dots.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct HostName(pub(super) String);

/// The name of a header.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Header(pub(super) String);

/// A JSON pointer.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Pointer(pub(super) String);

impl Pointer {
    /// Returns the names that lead to the field.
    pub(super) fn path(&self) -> crate::fingerprint::FieldPath {
        let names = self.0.split('/').skip(1);
        names.map(|name| name.replace("~1", "/").replace("~0", "~")).collect()
    }
}

/// The status of an answer.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "i64")]
pub(super) struct Status(pub(super) u16);

/// How long a key is kept. By default a day.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Life(pub(super) Duration);

/// A method and a path with parameters, such as `GET /users/{id}`.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct RequestPattern {
    /// The method; none for any.
    pub(super) method: Option<Method>,
    pub(super) path: String,
}

impl TryFrom<String> for ProviderName {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if (1..=64).contains(&name.len()) && name.chars().all(fits) {
            return Ok(Self(name));
        }
        Err(format!(
            "`{name}` is no name: it has 1 to 64 small letters, digits and hyphens"
        ))
    }
}

impl TryFrom<String> for Word {
    type Error = String;

    fn try_from(word: String) -> Result<Self, String> {
        let fits = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
        if !word.is_empty() && word.chars().all(fits) {
            return Ok(Self(word));
        }
        Err(format!(
            "`{word}` is no name: it has letters, digits, `_`, `-` and `.`, such as emails.send"
        ))
    }
}

impl TryFrom<String> for HostName {
    type Error = String;

    fn try_from(host: String) -> Result<Self, String> {
        let fits = |c: char| c.is_ascii_alphanumeric() || "-_.*".contains(c);
        if !host.is_empty() && host.chars().all(fits) && host.matches('*').count() <= 1 {
            return Ok(Self(host.to_ascii_lowercase()));
        }
        Err(format!(
            "`{host}` is no host: write it without scheme, port and path, such as api.example.com or *.example.com"
        ))
    }
}

impl TryFrom<String> for Header {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let header = name.parse::<HeaderName>();
        let header = header.map_err(|_| format!("`{name}` is no name of a header"))?;
        Ok(Self(header.as_str().to_owned()))
    }
}

impl TryFrom<String> for Pointer {
    type Error = String;

    fn try_from(pointer: String) -> Result<Self, String> {
        if pointer.is_empty() || pointer.starts_with('/') {
            return Ok(Self(pointer));
        }
        Err(format!(
            "`{pointer}` is no place in a body: write /name or /list/0/name; an empty text is the whole body"
        ))
    }
}

impl TryFrom<i64> for Status {
    type Error = String;

    fn try_from(status: i64) -> Result<Self, String> {
        let fitting = u16::try_from(status).ok().filter(|status| (200..=599).contains(status));
        fitting
            .map(Self)
            .ok_or_else(|| format!("{status} is not a response status: use 200 to 599"))
    }
}

impl TryFrom<String> for Life {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let life = crate::duration::parse(&text).map_err(|why| format!("`{text}` {why}, like 30m or 24h"))?;
        Ok(Self(Duration::try_from(life).unwrap_or(Duration::MAX)))
    }
}

impl Default for Life {
    fn default() -> Self {
        Self(Duration::DAY)
    }
}

impl TryFrom<String> for RequestPattern {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let wrong = || format!("`{text}` is no request: write a method, or ANY, and a path, such as GET /users/{{id}}");
        let (method, path) = text.split_once(' ').ok_or_else(wrong)?;
        let known = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];
        let method = match method {
            "ANY" => None,
            method if known.contains(&method) => Some(method.parse().map_err(|_| wrong())?),
            _ => return Err(wrong()),
        };
        if !path.starts_with('/') || path.contains(['?', ' ']) {
            return Err(wrong());
        }
        let path = path
            .strip_suffix('/')
            .filter(|path| !path.is_empty())
            .unwrap_or(path)
            .to_owned();
        Ok(Self { method, path })
    }
}
