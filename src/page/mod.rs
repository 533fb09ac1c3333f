//! The page at `/`: static files, embedded in the binary. All that it shows and does goes through the admin API.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;

/// What the page may load: its own files, and nothing from any other host.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; frame-src 'self'; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// What a mail may load, in the frame that shows it: nothing.
const MAIL_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'none'; \
                           frame-ancestors 'self'";

const SCRIPT: &str = "text/javascript; charset=utf-8";
const STYLE: &str = "text/css; charset=utf-8";
const HTML: &str = "text/html; charset=utf-8";

/// The files by name, with their media types.
const FILES: [(&str, &str, &str); 22] = [
    ("mail-frame.html", HTML, include_str!("mail-frame.html")),
    ("style.css", STYLE, include_str!("style.css")),
    ("views.css", STYLE, include_str!("views.css")),
    ("api.js", SCRIPT, include_str!("api.js")),
    ("calls.js", SCRIPT, include_str!("calls.js")),
    ("compare.js", SCRIPT, include_str!("compare.js")),
    ("connect.js", SCRIPT, include_str!("connect.js")),
    ("control.js", SCRIPT, include_str!("control.js")),
    ("deliveries.js", SCRIPT, include_str!("deliveries.js")),
    ("dom.js", SCRIPT, include_str!("dom.js")),
    ("drills.js", SCRIPT, include_str!("drills.js")),
    ("excerpt.js", SCRIPT, include_str!("excerpt.js")),
    ("happened.js", SCRIPT, include_str!("happened.js")),
    ("list.js", SCRIPT, include_str!("list.js")),
    ("mail.js", SCRIPT, include_str!("mail.js")),
    ("main.js", SCRIPT, include_str!("main.js")),
    ("names.js", SCRIPT, include_str!("names.js")),
    ("repeats.js", SCRIPT, include_str!("repeats.js")),
    ("text.js", SCRIPT, include_str!("text.js")),
    ("unmatched.js", SCRIPT, include_str!("unmatched.js")),
    ("way.js", SCRIPT, include_str!("way.js")),
    ("words.js", SCRIPT, include_str!("words.js")),
];

/// Returns the page.
#[must_use]
pub fn index() -> Response {
    respond(HTML, include_str!("index.html"), POLICY)
}

/// Returns the icon that browsers ask for by themselves.
pub async fn icon() -> Response {
    respond("image/svg+xml", include_str!("icon.svg"), POLICY)
}

/// Returns a file of the page.
pub async fn file(Path(name): Path<String>) -> Response {
    let Some((name, media_type, content)) = FILES.iter().find(|(file, ..)| *file == name) else {
        return (StatusCode::NOT_FOUND, format!("the page has no file `{name}`\n")).into_response();
    };
    let policy = if *name == "mail-frame.html" {
        MAIL_POLICY
    } else {
        POLICY
    };
    respond(media_type, content, policy)
}

fn respond(media_type: &'static str, content: &'static str, policy: &'static str) -> Response {
    let headers = [
        ("content-type", media_type),
        ("content-security-policy", policy),
        ("x-dns-prefetch-control", "off"),
        ("referrer-policy", "no-referrer"),
        // A newer binary at the same address has other files.
        ("cache-control", "no-cache"),
        ("vary", "accept"),
    ];
    (headers, content).into_response()
}
