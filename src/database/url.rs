//! The address of a database, as libpq, Prisma, Rails and SQLAlchemy spell it. No error repeats the address, which may have a password.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use percent_encoding::percent_decode_str;

use super::tls::{Tls, TlsMode};

const FORMS: &str = "write postgres://HOST:PORT/NAME, mysql://HOST:PORT/NAME or sqlite:PATH, with any user, `:`, password and `@` before the host";
const HIDDEN: &str = "[password]";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DatabaseUrl {
    Postgres(Server),
    MySql(Server),
    /// The paths that the address can mean.
    Sqlite(Vec<PathBuf>),
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Server {
    /// A name, an address or the path of a socket. Empty if the URL has none.
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(super) user: Option<String>,
    pub(super) password: Option<String>,
    /// The password as the URL has it.
    encoded_password: Option<String>,
    pub(super) name: String,
    /// The only schema to read.
    pub(super) schema: Option<String>,
    pub(super) tls: Tls,
}

impl FromStr for DatabaseUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if text.is_empty() {
            return Err(format!("it is empty, as from a variable that is not set; {FORMS}"));
        }
        let (scheme, rest) = (text.strip_prefix("jdbc:").unwrap_or(text).split_once(':')).ok_or(FORMS)?;
        // SQLAlchemy names its driver too: postgresql+psycopg2.
        match scheme
            .split('+')
            .next()
            .unwrap_or_default()
            .to_ascii_lowercase()
            .as_str()
        {
            "postgres" | "postgresql" | "postgis" => Server::parse(rest, 5432).map(Self::Postgres),
            "mysql" | "mysql2" | "mariadb" | "trilogy" => match Server::parse(rest, 3306)? {
                server if server.name.is_empty() => Err(format!("the URL names no database; {FORMS}")),
                server => Ok(Self::MySql(server)),
            },
            "sqlite" | "sqlite3" | "file" => sqlite_paths(rest).map(Self::Sqlite),
            _ => Err(format!("{FORMS}. For any other store, use --state")),
        }
    }
}

impl DatabaseUrl {
    pub(crate) fn server(&self) -> Option<&Server> {
        match self {
            Self::Postgres(server) | Self::MySql(server) => Some(server),
            Self::Sqlite(_) => None,
        }
    }

    /// Returns a text without the password, such as the output of a program that has it too.
    pub(crate) fn without_password(&self, text: &str) -> String {
        let server = self.server().into_iter();
        let passwords = server.flat_map(|server| server.encoded_password.iter().chain(&server.password));
        passwords.fold(text.to_owned(), |text, password| without_word(&text, password))
    }
}

/// Replaces a password, except within a longer word. One such as `app` would otherwise garble the text, and so give itself away.
fn without_word(text: &str, password: &str) -> String {
    let (mut hidden, mut copied) = (String::new(), 0);
    for (at, _) in text.match_indices(password) {
        let is_in_word =
            text[..at].ends_with(char::is_alphabetic) || text[at + password.len()..].starts_with(char::is_alphabetic);
        if !is_in_word || password.len() >= 8 {
            hidden.extend([&text[copied..at], HIDDEN]);
            copied = at + password.len();
        }
    }
    hidden + &text[copied..]
}

/// Three slashes begin a relative path for SQLAlchemy, and an absolute one for the others. Prisma's paths may begin at its own folder.
fn sqlite_paths(rest: &str) -> Result<Vec<PathBuf>, String> {
    let written = rest.split('?').next().unwrap_or_default();
    let path = written.strip_prefix("//").unwrap_or(written);
    if path.is_empty() || path.ends_with(":memory:") {
        return Err("only a SQLite file can be read from outside its application; write sqlite:PATH".to_owned());
    }
    let mut paths = vec![PathBuf::from(path), decoded(path).into()];
    paths.extend(written.strip_prefix("///").map(PathBuf::from));
    paths.push(Path::new("prisma").join(path));
    Ok(paths)
}

impl Server {
    fn parse(rest: &str, usual_port: u16) -> Result<Self, String> {
        let rest = rest.strip_prefix("//").ok_or(FORMS)?;
        // A password often has a raw `@`, `/` or `#`. So the login ends at the last `@` that is in no parameter.
        let is_parameter = |at: usize| rest[..at].split_once('?').is_some_and(|(_, query)| query.contains('='));
        let end = rest.rmatch_indices('@').map(|(at, _)| at).find(|at| !is_parameter(*at));
        let (login, rest) = end.map_or(("", rest), |at| (&rest[..at], &rest[at + 1..]));
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (address, name) = rest.split_once('/').unwrap_or((rest, ""));
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let parameters = Parameters::parse(query);
        let (host, port) = match address.rsplit_once(':').filter(|_| !address.ends_with(']')) {
            Some((host, port)) => (host, Some(port)),
            None => (address, None),
        };
        let port = parameters.get(&["port"]).or(port).filter(|port| !port.is_empty());
        let port = port.map_or(Ok(usual_port), str::parse).map_err(|_| {
            format!("the URL has no valid port. It can have one host, and a `?` in its password must be %3F; {FORMS}")
        })?;
        let present = |text: &str| (!text.is_empty()).then(|| decoded(text));
        let given = |names: &[&str]| parameters.get(names).map(str::to_owned);
        Ok(Self {
            host: given(&["socket", "unixsocket", "host"]).unwrap_or_else(|| decoded(host.trim_matches(['[', ']']))),
            port,
            user: present(user).or(given(&["user"])),
            password: present(password).or(given(&["password"])),
            encoded_password: (!password.is_empty()).then(|| password.to_owned()),
            name: present(name).or(given(&["dbname"])).unwrap_or_default(),
            schema: given(&["schema"]),
            tls: parameters.tls()?,
        })
    }
}

/// The parameters of a URL, by their names in lower case and without `-` and `_`. Those for pools and the like are never asked for.
struct Parameters(BTreeMap<String, String>);

impl Parameters {
    fn parse(query: &str) -> Self {
        let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        Self(pairs.map(|(name, value)| (plain(name), decoded(value))).collect())
    }

    fn get(&self, names: &[&str]) -> Option<&str> {
        let mut values = names.iter().filter_map(|name| self.0.get(*name));
        values.find(|value| !value.is_empty()).map(String::as_str)
    }

    fn tls(&self) -> Result<Tls, String> {
        if self.get(&["sslkey", "sslidentity"]).is_some() {
            return Err("a login by client certificate is not supported; use a role with a password".to_owned());
        }
        // For Prisma, `sslcert` is the server's authority.
        let authority = self.get(&["sslrootcert", "sslca", "sslcert"]);
        let accept = self.get(&["sslaccept"]);
        let mode = match self.get(&["sslmode", "ssl"]).map(plain).as_deref() {
            Some("disable" | "disabled" | "false" | "0") => TlsMode::Off,
            Some("verifyfull" | "verifyidentity") => TlsMode::VerifyHost,
            Some("verifyca") => TlsMode::VerifyAuthority,
            _ if accept == Some("strict") => TlsMode::VerifyHost,
            _ if accept.is_some() => TlsMode::Require,
            _ if authority.is_some() => TlsMode::VerifyAuthority,
            None | Some("allow" | "prefer" | "preferred") => TlsMode::Prefer,
            Some("require" | "required" | "true" | "1" | "noverify") => TlsMode::Require,
            // The options of node's mysql2.
            Some(options) if options.starts_with('{') && options.contains("false") => TlsMode::Require,
            Some(options) if options.starts_with('{') => TlsMode::VerifyHost,
            Some(_) => {
                return Err("the URL's sslmode must be disable, prefer, require, verify-ca or verify-full".to_owned());
            }
        };
        let authority = authority.filter(|file| *file != "system").map(PathBuf::from);
        Ok(Tls { mode, authority })
    }
}

fn plain(name: &str) -> String {
    name.to_ascii_lowercase().replace(['-', '_'], "")
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

impl fmt::Display for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Postgres(server) => write!(f, "PostgreSQL at {server:?}"),
            Self::MySql(server) => write!(f, "MySQL at {server:?}"),
            Self::Sqlite(paths) => write!(f, "the SQLite file {}", paths[0].display()),
        }
    }
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}/{}", self.host, self.port, self.name)
    }
}
