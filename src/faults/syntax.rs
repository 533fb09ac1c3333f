//! Splits the short form of a rule into its parts, and finds the comments of a rule file. `;` and `#` mean nothing inside quotes or JSON.

use serde::de::IgnoredAny;

/// The pairs of quotes. Editors for prose put in the curly ones.
const QUOTES: [(char, char); 4] = [('"', '"'), ('\'', '\''), ('“', '”'), ('‘', '’')];

/// A rule in the short form: `MODE; FIELD=VALUE; …`.
#[derive(Debug)]
pub(super) struct ShortRule<'t> {
    pub(super) mode: &'t str,
    pub(super) fields: Vec<Field<'t>>,
}

#[derive(Debug)]
pub(super) struct Field<'t> {
    pub(super) name: &'t str,
    /// The value, without its quotes.
    pub(super) value: String,
    pub(super) is_quoted: bool,
}

/// A part of a rule that is not `FIELD=VALUE`.
#[derive(Debug)]
pub(super) struct NoValue<'t>(pub(super) &'t str);

/// Splits a rule.
pub(super) fn split(text: &str) -> Result<ShortRule<'_>, NoValue<'_>> {
    let mut reader = Reader::new(text, None);
    let mode = reader.plain().trim();
    let mut fields = Vec::new();
    while reader.next_part() {
        fields.extend(reader.field()?);
    }
    Ok(ShortRule { mode, fields })
}

/// Finds the first `#` from this position on that has white space on both sides and can begin a comment, or else the end of the line.
pub(super) fn comment_start(line: &str, from: usize) -> usize {
    let mut reader = Reader::new(line, Some(from));
    reader.plain();
    while reader.next_part() {
        // The error is reported when the rule is read.
        if reader.field().is_err() {
            reader.plain();
        }
    }
    reader.position
}

/// Cuts the comment off a line of JSON in a rule file.
pub(crate) fn json_without_comment(line: &str) -> &str {
    if line.trim_start().starts_with('#') {
        return "";
    }
    let (mut is_in_string, mut is_escaped) = (false, false);
    for (position, character) in line.char_indices() {
        match character {
            '"' if !is_escaped => is_in_string = !is_in_string,
            '#' if !is_in_string && is_comment(line, position) => return &line[..position],
            _ => {}
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    line
}

/// Returns a text as the value of a field, in quotes if it would be misread without them.
pub(crate) fn quote_if_needed(text: &str) -> String {
    let is_plain = text == text.trim()
        && !text.starts_with(['{', '['])
        && !QUOTES.iter().any(|(opening, _)| text.starts_with(*opening))
        && Reader::new(text, Some(0)).plain() == text;
    if is_plain {
        return text.to_owned();
    }
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

fn is_comment(line: &str, position: usize) -> bool {
    let (before, rest) = line.split_at(position);
    let is_followed_by_space = |after: &str| after.chars().next().is_none_or(char::is_whitespace);
    before.ends_with(char::is_whitespace) && rest.strip_prefix('#').is_some_and(is_followed_by_space)
}

struct Reader<'t> {
    text: &'t str,
    position: usize,
    /// The position from which a `#` can begin a comment; none if the text has no comments.
    comments_from: Option<usize>,
}

impl<'t> Reader<'t> {
    fn new(text: &'t str, comments_from: Option<usize>) -> Self {
        Self {
            text,
            position: 0,
            comments_from,
        }
    }

    fn rest(&self) -> &'t str {
        &self.text[self.position..]
    }

    /// Steps over a `;`. Returns false at the end of the rule.
    fn next_part(&mut self) -> bool {
        let has_more = self.rest().starts_with(';');
        self.position += usize::from(has_more);
        has_more
    }

    /// Finds the end of the part that goes on at a position, if quotes mean nothing.
    fn end_from(&self, start: usize) -> usize {
        let marks = self.text[start..].match_indices([';', '#']);
        let begins_comment = |at| self.comments_from.is_some_and(|from| from <= at) && is_comment(self.text, at);
        let mut ends = marks.filter(|(offset, mark)| *mark == ";" || begins_comment(start + offset));
        ends.next().map_or(self.text.len(), |(offset, _)| start + offset)
    }

    /// Reads to the end of the part.
    fn plain(&mut self) -> &'t str {
        let start = self.position;
        self.position = self.end_from(start);
        &self.text[start..self.position]
    }

    /// Steps over so many bytes, provided that the part ends there.
    fn take_if_whole(&mut self, length: usize) -> bool {
        let (start, end) = (self.position + length, self.end_from(self.position + length));
        let is_whole = self.text[start..end].trim().is_empty();
        if is_whole {
            self.position = end;
        }
        is_whole
    }

    /// Reads `FIELD=VALUE`, or nothing if the part is empty.
    fn field(&mut self) -> Result<Option<Field<'t>>, NoValue<'t>> {
        let part = &self.text[self.position..self.end_from(self.position)];
        if part.trim().is_empty() {
            self.plain();
            return Ok(None);
        }
        let (name, value) = part.split_once('=').ok_or(NoValue(part.trim()))?;
        self.position += part.len() - value.trim_start().len();
        let rest = self.rest();
        let (value, is_quoted) = match (unquote(rest), json_length(rest)) {
            // An unclosed quote belongs to the value, and so do quotes around only a part of it: `recipient="a b"@example.com`.
            (Some((value, length)), _) if self.take_if_whole(length) => (value, true),
            (_, Some(length)) if self.take_if_whole(length) => (rest[..length].to_owned(), false),
            _ => (self.plain().trim().to_owned(), false),
        };
        let name = name.trim();
        Ok(Some(Field { name, value, is_quoted }))
    }
}

/// Reads the quoted text at the start, and returns it with the bytes that it took. Only double quotes have escapes: `\"` and `\\`.
fn unquote(text: &str) -> Option<(String, usize)> {
    let mut characters = text.char_indices().peekable();
    let (_, opening) = characters.next()?;
    let (_, closing) = QUOTES.into_iter().find(|(one, _)| *one == opening)?;
    let mut value = String::new();
    while let Some((position, character)) = characters.next() {
        if character == closing {
            return Some((value, position + closing.len_utf8()));
        }
        let is_escape = opening == '"' && character == '\\';
        let escaped = characters.next_if(|(_, next)| is_escape && matches!(next, '"' | '\\'));
        value.push(escaped.map_or(character, |(_, escaped)| escaped));
    }
    None
}

/// Returns the length of the JSON object or list at the start of a text.
fn json_length(text: &str) -> Option<usize> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    (text.starts_with(['{', '[']) && values.next()?.is_ok()).then(|| values.byte_offset())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::{comment_start, json_without_comment, quote_if_needed, split};

    /// Returns the values of a line in a rule file.
    fn values(line: &str) -> Vec<String> {
        let rule = split(&line[..comment_start(line, 0)]).unwrap();
        rule.fields.into_iter().map(|field| field.value).collect()
    }

    #[test]
    fn quotes_around_a_whole_value_are_removed_and_protect_it() {
        for (written, meant) in [
            (r#""Receipt 17""#, "Receipt 17"),
            ("'Receipt 17'", "Receipt 17"),
            ("“Receipt 17”", "Receipt 17"),
            (r#" " a; b=c # d " "#, " a; b=c # d "),
            (r#""say \"hi\" \\ \d""#, r#"say "hi" \ \d"#),
            (r#"'say "hi" \'"#, r#"say "hi" \"#),
            (r#""""#, ""),
            (r#""a b"@example.com"#, r#""a b"@example.com"#),
            (r#"Your "tea""#, r#"Your "tea""#),
            ("'tis Ann's", "'tis Ann's"),
            ("\"Mug*", "\"Mug*"),
            (r#"{"a": "b; c # d"}"#, r#"{"a": "b; c # d"}"#),
            ("[17] Receipt", "[17] Receipt"),
        ] {
            let line = format!("refuse; subject={written}; on=1 # why");
            assert_eq!(values(&line), [meant, "1"], "{line}");
        }
    }

    #[test]
    fn a_comment_begins_at_a_hash_between_white_space() {
        for (line, meant) in [
            ("refuse; subject=Receipt 17  # Ann's; \"first", &["Receipt 17"][..]),
            ("refuse; subject=Order #18", &["Order #18"]),
            ("refuse; subject=C# 18\t#\twhy", &["C# 18"]),
            ("refuse; subject=#18 #", &["#18"]),
            ("refuse; subject='a # b' # 'c'", &["a # b"]),
            ("refuse; on=1; # on=2", &["1"]),
            ("refuse # why; on=2", &[]),
        ] {
            assert_eq!(values(line), meant, "{line}");
        }
        assert_eq!(split("refuse; subject=a # b").unwrap().fields[0].value, "a # b");
        assert_eq!(
            json_without_comment(r#"{"a": "\" # \\"} # "b""#),
            r#"{"a": "\" # \\"} "#
        );
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn any_text_can_be_a_value(text in r#"[a ;#="'“”\\\[\]]{0,8}"#) {
            let line = format!("refuse; subject={}; key='1' # why", quote_if_needed(&text));
            prop_assert_eq!(values(&line), [text.as_str(), "1"]);
        }
    }
}
