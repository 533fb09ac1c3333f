//! Users' text in HTML.

/// Escapes a text for HTML and SVG.
pub(crate) fn escaped(text: &str) -> String {
    let text = crate::terminal::printable(text);
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
}
