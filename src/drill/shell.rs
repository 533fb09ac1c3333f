//! The words of a command that repeats a scenario. Reports are passed on, so a secret becomes a variable of the shell.

use std::ops::Range;

use crate::ledger::secrets;
use crate::terminal::is_control;

/// The flags behind which a shell or an interpreter takes a script.
pub(crate) const SCRIPT_FLAGS: [&str; 4] = ["-c", "-e", "-ec", "-lc"];

/// Writes a text as one word of a shell.
#[must_use]
pub fn quoted(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./:=@,+%".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

/// Writes a text as one word of a shell, with a variable for each secret.
pub(crate) fn quoted_without_secrets(text: &str) -> String {
    hide(text, secrets::ranges(text), "")
}

/// Does the same for a line that a shell runs, in which a secret ends with its word.
pub(crate) fn script_without_secrets(line: &str) -> String {
    let (mut hidden, mut at) = (Vec::from_iter(flag_values(line)), 0);
    // The space keeps `NAME=value command` from being read as a form.
    while let Some(found) = secrets::ranges(&format!(" {}", &line[at..])).next() {
        let (start, end) = (at + found.start - 1, at + found.end - 1);
        let word = line[start..end].find(|c: char| c.is_whitespace() || "'\";|&".contains(c));
        let word = word.filter(|length| *length > 0 && !line[..start].ends_with(['\'', '"']));
        at = word.map_or(end, |length| start + length);
        hidden.push(start..at);
    }
    hidden.sort_by_key(|range| range.start);
    hide(line, hidden, "")
}

/// Writes the words of a command. A flag can make the next word a secret, or a script.
pub(crate) fn command_without_secrets(words: &[String]) -> String {
    let flags = [""].into_iter().chain(words.iter().map(String::as_str));
    let shown = words
        .iter()
        .zip(flags)
        .map(|(word, flag)| match secret_start(flag, word) {
            Some(start) => hide(word, std::iter::once(start..word.len()), flag),
            None if SCRIPT_FLAGS.contains(&flag) => script_without_secrets(word),
            None => quoted_without_secrets(word),
        });
    shown.collect::<Vec<_>>().join(" ")
}

/// Writes a header as an argument of `ackdrop drill`.
pub(crate) fn header_argument(name: &str, value: &str) -> String {
    if secrets::clean_header(&name.to_ascii_lowercase(), value) == value {
        return format!("-H {}", quoted(&format!("{name}: {value}")));
    }
    format!("-H {}{}", quoted(&format!("{name}: ")), variable(name, ""))
}

/// Finds the secrets behind flags in a line for a shell: `--password hunter2`.
fn flag_values(line: &str) -> impl Iterator<Item = Range<usize>> {
    let words = || line.split(' ').filter(|word| !word.is_empty());
    words().zip(words().skip(1)).filter_map(|(flag, word)| {
        let value = word.trim_matches(['\'', '"']);
        let at = value.as_ptr().addr() - line.as_ptr().addr();
        Some(at + secret_start(flag, value)?..at + value.len())
    })
}

/// Returns where the secret begins in the value of a flag.
fn secret_start(flag: &str, value: &str) -> Option<usize> {
    let is_login = ["-u", "--user"].contains(&flag) || value.starts_with("-u") || value.starts_with("--user=");
    let start = if is_login && secrets::ranges(value).next().is_none() {
        value.find(':')? + 1
    } else {
        let name = flag
            .strip_prefix("--")
            .filter(|name| !name.contains('=') && !value.starts_with(['-', '$']))?;
        (name.ends_with("bearer") || secrets::clean_header(name, "x") != "x").then_some(0)?
    };
    (start < value.len()).then_some(start)
}

/// Quotes a text, and replaces these parts of it. Each variable is named after the word before its secret.
fn hide(text: &str, hidden: impl IntoIterator<Item = Range<usize>>, flag: &str) -> String {
    let (mut shown, mut copied, mut names) = (String::new(), 0, Vec::new());
    for range in hidden {
        let secret = &text[range.clone()];
        // The drill fills in `{run}`, and the shell of a script its variables.
        let is_run = secret.contains("{run}") && !secret.contains([' ', '"', ';', ',']);
        if range.start < copied || is_run || is_variable(secret) {
            continue;
        }
        let before = format!("{flag} {}", &text[copied..range.start]);
        let mut words = before.split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c));
        let word = words
            .rfind(|word| !word.is_empty())
            .unwrap_or_default()
            .trim_start_matches('-');
        let name = if secrets::clean_header(word, "x") == "x" {
            "secret"
        } else {
            word
        };
        let earlier = names.iter().filter(|known| *known == name).count();
        names.push(name.to_owned());
        if range.start > copied {
            shown += &literal(&text[copied..range.start]);
        }
        shown += &match earlier {
            0 => variable(name, secret),
            _ => variable(&format!("{name}_{}", earlier + 1), secret),
        };
        copied = range.end;
    }
    if copied < text.len() || shown.is_empty() {
        shown += &literal(&text[copied..]);
    }
    shown
}

/// Quotes a text. A character that no report may show is left to `printf`, so that the pasted command is still the same.
fn literal(text: &str) -> String {
    let is_unprintable = |c: char| !matches!(c, '\n' | '\t') && is_control(c);
    let Some(at) = text.find(is_unprintable) else {
        return quoted(text);
    };
    let parts = text[at..].split_inclusive(is_unprintable).map(|part| {
        let (plain, control) = part.split_at(part.find(is_unprintable).unwrap_or(part.len()));
        let octal: String = control
            .bytes()
            .flat_map(|byte| format!("\\{byte:03o}").into_bytes())
            .map(char::from)
            .collect();
        let plain = if plain.is_empty() { String::new() } else { quoted(plain) };
        if octal.is_empty() {
            plain
        } else {
            format!("{plain}\"$(printf '{octal}')\"")
        }
    });
    parts.fold(quoted(&text[..at]), |all, part| all + &part)
}

fn is_variable(text: &str) -> bool {
    let name = text.strip_prefix('$').map(|name| name.trim_matches(['{', '}']));
    name.is_some_and(|name| {
        name.starts_with(|c: char| c.is_ascii_uppercase())
            && name
                .chars()
                .all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
    })
}

/// Writes a variable that the shell asks for if it is not set. The mock takes any test key, so that one has a default.
fn variable(name: &str, secret: &str) -> String {
    let name = name
        .to_ascii_uppercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let is_own = !name.starts_with(|c: char| c.is_ascii_alphabetic()) || name == "PWD";
    let name = if is_own { format!("SECRET_{name}") } else { name };
    match secret.starts_with("sk_test_") {
        true => r#""${TEST_KEY:-sk_test_any}""#.to_owned(),
        false => format!("\"${{{name}:?}}\""),
    }
}

#[cfg(test)]
mod tests {
    use super::{command_without_secrets, quoted_without_secrets, script_without_secrets};

    #[test]
    fn a_secret_becomes_a_variable_that_the_shell_asks_for() {
        #[rustfmt::skip]
        let texts = [
            ("http://shop.test/o?token=abc123&a=1", r#"'http://shop.test/o?token='"${TOKEN:?}"'&a=1'"#),
            (r#"{"password":"a","b":{"password":"c"}}"#, r#"'{"password":"'"${PASSWORD:?}"'","b":{"password":"'"${PASSWORD_2:?}"'"}}'"#),
            ("postgres://shop:hunter2@db/a", r#"postgres://shop:"${SECRET:?}"@db/a"#),
            ("password=a {run}", r#"password="${PASSWORD:?}""#),
            ("token={run}&o=1", "'token={run}&o=1'"),
            ("{run} it's", r"'{run} it'\''s'"),
            ("", "''"),
        ];
        for (text, shown) in texts {
            assert_eq!(quoted_without_secrets(text), shown);
        }
        let words = "job --password a -ub:c -u sk_test_51x: --order {run}".split(' ');
        assert_eq!(
            command_without_secrets(&words.map(str::to_owned).collect::<Vec<_>>()),
            r#"job --password "${PASSWORD:?}" -ub:"${SECRET:?}" -u "${TEST_KEY:-sk_test_any}": --order '{run}'"#
        );
    }

    #[test]
    fn a_pasted_script_is_the_same_once_its_variables_are_set() {
        for script in [
            "API_KEY=s3cret ./worker --all",
            "TOKEN=s3cret; curl -H 'Authorization: Bearer s3cret' shop.test/{run} -u ann:s3cret --oauth2-bearer 's3cret'",
            "sweep --token $TOKEN 'a\r\nb\u{1b}[2J\u{202e}'",
        ] {
            let shown = script_without_secrets(script);
            assert!(
                !shown.contains("s3cret") && !shown.contains(['\r', '\u{1b}', '\u{202e}']),
                "{shown}"
            );
            let variables = ["API_KEY", "TOKEN", "SECRET", "SECRET_2", "SECRET_3"].map(|name| (name, "s3cret"));
            let mut shell = std::process::Command::new("sh");
            let pasted = shell
                .args(["-c", &format!("printf %s {shown}")])
                .envs(variables)
                .output()
                .unwrap();
            assert_eq!(String::from_utf8_lossy(&pasted.stdout), script, "{shown}");
        }
    }
}
