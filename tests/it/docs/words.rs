//! Texts for users say "server", "mocks" and "response", as the manual does. `reference.rs` checks `--help`, which comes from comments.

use std::fs;
use std::path::Path;

use regex::Regex;

/// Released names, as they appear within a text.
const RELEASED: [&str; 6] = [
    "no-answer",
    "error-answer",
    "step=answer",
    "`answer`",
    r#"\"answer\""#,
    // LangChain's agents expect this action.
    "Final Answer",
];

/// Literals that are a released name as a whole: JSON fields, and values of rules and fates.
const RELEASED_LITERALS: [&str; 3] = [r#""answer""#, r#""answered""#, r#""answering""#];

/// Tests, their helpers, and the public items of earlier releases, which return what they always did.
const NOT_CHECKED: [&str; 4] = ["tests", "tests.rs", "testing.rs", "deprecated"];

/// Matches what may contain a quote. Only the group `text` is a literal that users may see.
const TOKEN: &str = r###"(?sx)
    //[^\n]* | /\*.*?\*/ | '(?:\\.|[^'\\])' | \b(?:default|reason)\ =\ "[^"]*"
    | (?<text> r\#\#".*?"\#\# | r\#".*?"\# | \br"[^"]*" | "(?:\\.|[^"\\])*" )"###;

struct Scanner {
    token: Regex,
    placeholder: Regex,
    word: Regex,
}

impl Scanner {
    fn new() -> Self {
        Self {
            token: Regex::new(TOKEN).unwrap(),
            placeholder: Regex::new(r"\{\w+[^{} ]*\}").unwrap(),
            word: Regex::new(r"(?i)\b(suites?|play(s|ed|ing)?|(un)?answer(s|ed|ing)?)\b").unwrap(),
        }
    }

    /// Returns the line and the word for each literal that has one of the words.
    fn hits(&self, source: &str) -> Vec<(usize, String)> {
        let code = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let literals = self.token.captures_iter(code).filter_map(|token| token.name("text"));
        literals
            .filter(|literal| !RELEASED_LITERALS.contains(&literal.as_str()))
            .filter_map(|literal| {
                let text = self.placeholder.replace_all(literal.as_str(), "").replace("\\n", " ");
                let text = RELEASED.iter().fold(text, |text, name| text.replace(name, ""));
                let word = self.word.find(&text)?.as_str().to_owned();
                Some((code[..=literal.start()].lines().count(), word))
            })
            .collect()
    }

    fn hits_below(&self, path: &Path) -> Vec<String> {
        if NOT_CHECKED.iter().any(|name| path.ends_with(name)) {
            Vec::new()
        } else if path.is_dir() {
            let entries = fs::read_dir(path).unwrap();
            entries
                .flat_map(|entry| self.hits_below(&entry.unwrap().path()))
                .collect()
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let hits = self.hits(&fs::read_to_string(path).unwrap());
            let show = |(line, word)| format!("{}:{line}: {word}", path.display());
            hits.into_iter().map(show).collect()
        } else {
            Vec::new()
        }
    }
}

#[test]
fn texts_use_the_words_of_the_manual() {
    let scanner = Scanner::new();
    let hits = ["src", "mocks"].map(|folder| scanner.hits_below(Path::new(folder)));
    let hits = hits.concat();
    assert!(
        hits.is_empty(),
        "say \"server\", \"mocks\" or \"runs\", and \"response\":\n{}",
        hits.join("\n")
    );
}

#[test]
fn the_scan_finds_words_in_literals_only() {
    let source = r##"// the "suite"
let quote = '"'; let suite = "the suite stops";
let fine = ["answered", "2:no-answer", "<testsuite>", "{answer:?}", "display"];
let raw = r#"a "mock" plays it"#;
let long = "first\nAnswer \
    me";
"##;
    let found = [(2, "suite"), (4, "plays"), (5, "Answer")].map(|(line, word)| (line, word.to_owned()));
    assert_eq!(Scanner::new().hits(source), found);
}
