//! The files that the variables name: certificates, and the hooks for Node and Python.

use std::io;
use std::path::{Path, PathBuf};

use super::trust_store::trust_store;
use crate::{input, replace};

/// The variables that name all certificate authorities that a program trusts.
pub(super) const BUNDLE_VARIABLES: [&str; 4] =
    ["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "AWS_CA_BUNDLE"];
/// The variables that name further ones.
pub(super) const EXTRA_VARIABLES: [&str; 2] = ["NODE_EXTRA_CA_CERTS", "DENO_CERT"];
/// Where systems keep the public certificate authorities.
const SYSTEM_CAS: [&str; 3] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/cert.pem",
];
/// The line before ackdrop's certificate, by which a later call tells it from the user's own.
const OWN_CA: &str = "# ackdrop's certificate authority\n";
const END: &str = "-----END CERTIFICATE-----";

/// Returns the folder for the files of one server.
pub(super) fn folder(url: &str) -> PathBuf {
    let name: String = url
        .trim_start_matches("http://")
        .replace(|c: char| !c.is_ascii_alphanumeric() && c != '.', "-");
    cache().join("env").join(name)
}

/// Returns whether a text names a file in such a folder, also of another server.
pub(super) fn is_own(text: &str) -> bool {
    text.contains("/ackdrop/env/")
}

/// Returns the folder for what is kept between runs.
pub(in crate::cli) fn cache() -> PathBuf {
    // `PYTHONPATH` cannot hold a path with a colon.
    let path = |name: &str| {
        let path = std::path::absolute(std::env::var_os(name)?).ok()?;
        (!path.to_string_lossy().contains(':')).then_some(path)
    };
    let cache = path("XDG_CACHE_HOME").or_else(|| Some(path("HOME")?.join(".cache")));
    cache.unwrap_or_else(std::env::temp_dir).join("ackdrop")
}

/// Writes the files. The bundles have the certificates that the user's variables name, too.
pub(super) fn write(folder: &Path, pem: &[u8], inherited: &dyn Fn(&str) -> Option<String>) -> io::Result<()> {
    let named = |variables: &[&str]| variables.iter().filter_map(|name| inherited(name)).collect::<Vec<_>>();
    let mut trusted = named(&BUNDLE_VARIABLES);
    if inherited("SSL_CERT_FILE").is_none_or(|file| !Path::new(&file).exists()) {
        trusted.extend(
            SYSTEM_CAS
                .into_iter()
                .find(|file| Path::new(file).exists())
                .map(str::to_owned),
        );
    }
    let (all, extra) = (bundle(trusted, pem), bundle(named(&EXTRA_VARIABLES), pem));
    std::fs::create_dir_all(folder.join("python"))?;
    let files: [(&str, &[u8]); 6] = [
        ("ca.pem", pem),
        ("all.pem", &all),
        ("all.jks", &trust_store(&all)),
        ("extra.pem", &extra),
        ("node.cjs", include_bytes!("node.cjs")),
        ("python/sitecustomize.py", include_bytes!("sitecustomize.py")),
    ];
    files
        .into_iter()
        .try_for_each(|(name, content)| update(&folder.join(name), content))
}

/// Joins the certificates of files, each once, and adds ackdrop's.
fn bundle(mut files: Vec<String>, pem: &[u8]) -> Vec<u8> {
    files.dedup();
    files.retain(|file| !(is_own(file) && file.ends_with("/ca.pem")));
    let texts = files.iter().filter_map(|file| std::fs::read(file).ok());
    let texts: Vec<String> = texts
        .map(|bytes| {
            input::decode(&bytes)
                .unwrap_or_else(|_| String::from_utf8_lossy(&bytes))
                .into_owned()
        })
        .collect();
    let mut seen = std::collections::HashSet::new();
    let parts = texts.iter().filter_map(|text| text.split(OWN_CA).next());
    let certificates = parts
        .flat_map(|text| text.split_inclusive(END))
        .filter_map(|part| Some(&part[part.rfind("-----BEGIN CERTIFICATE")?..]))
        .filter(|certificate| certificate.ends_with(END) && seen.insert(*certificate));
    let text: String = certificates.flat_map(|certificate| [certificate, "\n"]).collect();
    [text.as_bytes(), OWN_CA.as_bytes(), pem].concat()
}

/// Writes a file, unless it has this content already.
fn update(path: &Path, content: &[u8]) -> io::Result<()> {
    if std::fs::read(path).is_ok_and(|old| old == content) {
        return Ok(());
    }
    replace::file(path, content)
}

/// Removes the files of a server that has ended.
pub(in crate::cli) fn forget(url: &str) {
    // What cannot be removed harms nobody.
    let _ = std::fs::remove_dir_all(folder(url));
}
