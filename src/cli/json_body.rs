//! The warning for a body that comes from a `.json` file but is no JSON. It is no error: a test may want a broken body.

use std::path::Path;

use serde::de::IgnoredAny;

use super::Console;

/// Warns if a `.json` file holds no JSON.
pub(super) fn warn_if_invalid(file: &str, body: &str, console: &mut Console<'_>) {
    if let Some(warning) = warning(file, body) {
        console.say(&format!("ackdrop: {warning}"));
    }
}

/// Does the same for the event of a drill, in which each `{run}` becomes a number.
pub(super) fn warn_if_invalid_event(file: &str, event: &str, console: &mut Console<'_>) {
    // The number is as long as `{run}`, so all columns stay right.
    warn_if_invalid(file, &event.replace("{run}", "12345"), console);
}

fn warning(file: &str, body: &str) -> Option<String> {
    let extension = Path::new(file).extension()?;
    if !extension.eq_ignore_ascii_case("json") {
        return None;
    }
    let error = serde_json::from_str::<IgnoredAny>(body).err()?;
    let line = error.line();
    // The parser counts bytes, and an editor counts characters.
    let characters = body.split('\n').nth(line - 1).unwrap_or_default().char_indices();
    let column = characters
        .take_while(|(offset, _)| *offset < error.column())
        .count()
        .max(1);
    let message = error.to_string();
    let why = message.split(" at line ").next().unwrap_or_default();
    Some(format!("{file}, line {line}, column {column}: this is no JSON ({why})"))
}

#[cfg(test)]
mod tests {
    use super::warning;

    #[test]
    fn a_json_file_that_is_no_json_is_named_with_the_place() {
        for (body, place) in [
            ("// from the shop\n{}", "line 1, column 1"),
            ("{\r\n  \"für\": 1 \"b\": 2\r\n}", "line 2, column 12"),
            ("{}\n{}", "line 2, column 1"),
            ("", "line 1, column 1"),
        ] {
            let text = warning("in/event.JSON", body).unwrap();
            assert!(
                text.starts_with(&format!("in/event.JSON, {place}: this is no JSON (")),
                "{text}"
            );
        }
        assert_eq!(warning("event.json", " [1e999] \n"), None);
        assert_eq!(warning("event.txt", "a=1"), None);
    }
}
