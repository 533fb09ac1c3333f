//! The result of `ackdrop assert` as JUnit XML, for CI systems.

use std::fmt::Write as _;

use serde_json::Value;

use super::{general_lines, list, printable};

/// A test case of the report.
pub(in crate::cli) struct Case {
    pub(in crate::cli) name: String,
    /// The XML element, a summary of one line, and the full text; `None` if the test passed.
    pub(in crate::cli) wrong: Option<(&'static str, String, String)>,
}

/// Returns the report of a decision: one test case per expectation, and a failed one if all hold but attempts are in flight.
pub(super) fn decision(decision: &Value) -> String {
    let mut cases: Vec<Case> = list(&decision["expectations"])
        .map(|expectation| {
            let lines: Vec<String> = list(&expectation["diff"]).map(printable).collect();
            let line = lines.first().cloned().unwrap_or_default();
            Case {
                name: printable(&expectation["text"]),
                wrong: (expectation["holds"] != true).then(|| ("failure", line, lines.join("\n"))),
            }
        })
        .collect();
    if decision["holds"] != true && cases.iter().all(|case| case.wrong.is_none()) {
        cases.push(Case {
            name: "nothing is in flight".to_owned(),
            wrong: Some((
                "failure",
                printable(&decision["message"]),
                general_lines(decision).join("\n"),
            )),
        });
    }
    let waited = printable(&decision["waited"]);
    render("ackdrop assert", &cases, waited.trim_end_matches('s'))
}

/// Returns the report if the suite made no decision: each test case ends in an error.
pub(super) fn failure(texts: &[String], why: &str) -> String {
    let first = why.lines().next().unwrap_or_default();
    let case = |text: &String| Case {
        name: text.clone(),
        wrong: Some(("error", first.to_owned(), why.to_owned())),
    };
    let cases: Vec<Case> = texts.iter().map(case).collect();
    render("ackdrop assert", &cases, "0")
}

/// Renders test cases as one suite.
pub(in crate::cli) fn render(suite: &str, cases: &[Case], seconds: &str) -> String {
    render_all(&[(suite, cases, "")], seconds)
}

/// Renders suites, each with its name and a text for its output.
pub(in crate::cli) fn render_all(suites: &[(&str, &[Case], &str)], seconds: &str) -> String {
    let mut xml = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    let all = suites.iter().flat_map(|(_, cases, _)| *cases);
    let _ = writeln!(xml, "<testsuites name=\"ackdrop\" {}>", counts(&all, seconds));
    for (suite, cases, output) in suites {
        let _ = writeln!(
            xml,
            "  <testsuite name=\"{}\" {}>",
            escape(suite),
            counts(&cases.iter(), seconds)
        );
        // Some CI servers tell test cases apart by their class, and not by their suite.
        write_cases(
            if suites.len() > 1 { suite } else { "ackdrop" },
            cases,
            seconds,
            &mut xml,
        );
        if !output.is_empty() {
            let _ = writeln!(xml, "    <system-out>{}</system-out>", escape(output));
        }
        xml.push_str("  </testsuite>\n");
    }
    xml + "</testsuites>\n"
}

fn counts<'c>(cases: &(impl Iterator<Item = &'c Case> + Clone), seconds: &str) -> String {
    let count = |element| {
        cases
            .clone()
            .filter(|c| c.wrong.as_ref().is_some_and(|w| w.0 == element))
            .count()
    };
    format!(
        r#"tests="{}" failures="{}" errors="{}" skipped="{}" time="{}""#,
        cases.clone().count(),
        count("failure"),
        count("error"),
        count("skipped"),
        escape(seconds)
    )
}

fn write_cases(class: &str, cases: &[Case], seconds: &str, xml: &mut String) {
    for Case { name, wrong } in cases {
        let _ = write!(
            xml,
            r#"    <testcase classname="{}" name="{}" time="{}""#,
            escape(class),
            escape(name),
            escape(seconds)
        );
        match wrong {
            None => xml.push_str("/>\n"),
            Some((element, line, all)) => {
                let (line, all) = (escape(line), escape(all));
                let _ = writeln!(
                    xml,
                    ">\n      <{element} message=\"{line}\">{all}</{element}>\n    </testcase>"
                );
            }
        }
    }
}

/// Escapes a text for XML, attributes included. Characters that XML 1.0 does not allow are replaced.
fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&apos;"),
            '\n' => escaped.push_str("&#10;"),
            '\t' => escaped.push_str("&#9;"),
            '\u{fffe}' | '\u{ffff}' => escaped.push('\u{fffd}'),
            c if c.is_control() => escaped.push('\u{fffd}'),
            c => escaped.push(c),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::escape;

    #[test]
    fn whatever_a_client_wrote_can_stand_in_xml() {
        assert_eq!(
            escape("a<b> & \"c\" 'd'\n\u{1b}[2J\u{0}é\u{ffff}"),
            "a&lt;b&gt; &amp; &quot;c&quot; &apos;d&apos;&#10;\u{fffd}[2J\u{fffd}é\u{fffd}"
        );
    }
}
