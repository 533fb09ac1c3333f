//! `ackdrop stats`: the counts as a table.

use http::Method;
use serde_json::{Map, Value};

use super::table::{TerminalStyle, aligned, printable};
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};

/// The arguments of `ackdrop stats`.
#[derive(Debug, clap::Args)]
pub struct Stats {
    #[command(flatten)]
    target: SuiteTarget,
}

/// The counts by outcome, after their sum.
const OUTCOMES: [&str; 9] = [
    "received",
    "accepted",
    "replayed",
    "refused",
    "read",
    "failed",
    "incomplete",
    "unknown",
    "in_flight",
];
/// The counts by fate. They add up to `received` as well.
const FATES: [&str; 4] = ["answered", "withheld", "lost", "open"];

impl Stats {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        let (body, stats) = client.json(Method::GET, "/_stats", None).await?;
        if client.json {
            console.out.write_all(&body)?;
            writeln!(console.out)?;
        } else {
            let text =
                render(&stats, console.style()).ok_or_else(|| client.not_a_suite("no `providers` in it".to_owned()))?;
            console.out.write_all(text.as_bytes())?;
        }
        Ok(CommandOutcome::Success)
    }
}

/// Returns the whole output, or `None` if `stats` is not an answer of `/_stats`.
fn render(stats: &Value, style: TerminalStyle) -> Option<String> {
    let providers = stats.get("providers")?.as_object()?;
    let mut sections = Vec::new();
    let busy: Vec<_> = providers
        .iter()
        .filter(|(_, counts)| count(counts, "received") > 0)
        .collect();
    if busy.is_empty() {
        sections.push("No attempt has arrived.\n".to_owned());
    } else {
        sections.push(operations(&busy, &stats["total"]));
        sections.push(effects(&busy, style));
    }
    sections.push(footer(stats));
    Some(sections.join("\n"))
}

/// Returns the table of attempts: the sums of each provider, then one row per operation. Columns of zeros are left out.
fn operations(providers: &[(&String, &Value)], total: &Value) -> String {
    let mut lines: Vec<(String, &Value)> = Vec::new();
    for (name, counts) in providers {
        lines.push(((*name).clone(), *counts));
        for (operation, counts) in fields(counts, "operations") {
            if count(counts, "received") > 0 {
                lines.push((format!("  {operation}"), counts));
            }
        }
    }
    lines.push(("total".to_owned(), total));
    let used = |column: &&&str| lines.iter().any(|(_, counts)| count(counts, column) > 0);
    let outcomes: Vec<&str> = OUTCOMES.iter().filter(used).copied().collect();
    let fates: Vec<&str> = FATES.iter().filter(used).copied().collect();

    let heading = |column: &&str| column.replace('_', " ");
    // An empty column separates outcomes and fates: each group adds up to `received`.
    let mut head = vec![String::new()];
    head.extend(outcomes.iter().map(heading));
    head.push(String::new());
    head.extend(fates.iter().map(heading));
    let rows = lines.iter().map(|(name, counts)| {
        let mut row = vec![name.clone()];
        row.extend(outcomes.iter().map(|column| dot_if_zero(count(counts, column))));
        row.push(String::new());
        row.extend(fates.iter().map(|column| dot_if_zero(count(counts, column))));
        row
    });
    let rows: Vec<Vec<String>> = [head].into_iter().chain(rows).collect();
    aligned(&rows, &[0])
}

/// Returns the table of effects and duplicates, one row per provider.
fn effects(providers: &[(&String, &Value)], style: TerminalStyle) -> String {
    let head = ["", "class", "effects", "duplicates"].map(str::to_owned).to_vec();
    let rows = providers.iter().map(|(name, counts)| {
        let by = fields(counts, "duplicates_by").filter(|(_, number)| number.as_u64() != Some(0));
        let by: Vec<String> = by.map(|(by, number)| format!("{number} by {by}")).collect();
        let by = if by.is_empty() {
            String::new()
        } else {
            format!("({})", by.join(", "))
        };
        vec![
            (*name).clone(),
            printable(&counts["class"]),
            effect_list(counts),
            match count(counts, "duplicates") {
                0 => dot_if_zero(0),
                duplicates => style.red(&duplicates.to_string()),
            },
            by,
        ]
    });
    let rows: Vec<Vec<String>> = [head].into_iter().chain(rows).collect();
    aligned(&rows, &[0, 1, 2, 4])
}

/// The number of unmatched requests that are shown.
const SHOWN_UNMATCHED_REQUESTS: usize = 5;

/// Returns lines with the number of unmatched requests and the last of them, so that a wrong base URL is seen at once.
pub(super) fn unmatched_requests(answer: &Value) -> Vec<String> {
    let unmatched @ 1.. = count(answer, "unmatched") else {
        return Vec::new();
    };
    let last: Vec<&Value> = answer["unmatched_last"].as_array().into_iter().flatten().collect();
    let shown = last.iter().rev().take(SHOWN_UNMATCHED_REQUESTS).rev();
    let head = format!("unmatched   {unmatched} (no provider has that path)");
    let lines = shown.map(|line| format!("            {}", printable(line)));
    [head].into_iter().chain(lines).collect()
}

/// Returns a line each for the hosts that the proxy refused, the scopes refused because there were too many, and failed handshakes.
fn refused(stats: &Value) -> Vec<String> {
    let reasons = [
        (
            "refused_hosts",
            "no mock has this host; use --stand-in, or --allow-host to reach the real service",
        ),
        (
            "refused_scopes",
            "there are too many scopes; `ackdrop reset` makes room",
        ),
        (
            "failed_handshakes",
            "the TLS handshake failed; the client must trust `ackdrop ca`",
        ),
    ];
    let line = |(field, reason)| {
        let names =
            fields(stats, field).map(|(name, n)| format!("{} {}", printable(&name.as_str().into()), printable(n)));
        let names: Vec<String> = names.collect();
        (!names.is_empty()).then(|| format!("refused     {} ({reason})", names.join(", ")))
    };
    reasons.into_iter().filter_map(line).collect()
}

/// Returns a line with the number of refused connections by listener.
fn refused_connections(stats: &Value) -> Option<String> {
    let listeners = fields(stats, "refused_connections").map(|(listener, n)| format!("{listener} {}", printable(n)));
    let listeners: Vec<String> = listeners.collect();
    let text = listeners.join(", ");
    (!listeners.is_empty())
        .then(|| format!("too many    {text} (connections refused; --connections or `ulimit -n` allow more)"))
}

fn footer(stats: &Value) -> String {
    let faults = &stats["faults"];
    let mut lines = vec![format!(
        "faults      {} armed, {} fired",
        count(faults, "armed"),
        count(faults, "fired")
    )];
    lines.extend(unmatched_requests(stats));
    lines.extend(refused(stats));
    lines.extend(refused_connections(stats));
    let trimmed = &stats["journal_trimmed"];
    let [entries, bodies, headers] = ["entries", "bodies", "headers"].map(|what| count(trimmed, what));
    if entries + bodies + headers > 0 {
        lines.push(format!(
            "journal     let go of its oldest {entries} attempts, {bodies} bodies and {headers} headers; the counts are whole"
        ));
    }
    lines.extend(memory(&stats["memory"]));
    lines.push(format!(
        "since       {} (generation {})",
        printable(&stats["since"]),
        count(stats, "generation")
    ));
    lines.join("\n") + "\n"
}

/// Returns a line about the memory for objects and keys if it is nearly full.
fn memory(memory: &Value) -> Option<String> {
    let [limit, used, evicted, refused] = ["limit", "used", "evicted", "refused"].map(|what| count(memory, what));
    let filled = (used * 100).checked_div(limit)?;
    let what = match (refused, evicted) {
        (1.., _) => {
            format!("{refused} attempts were refused, since nothing more can leave; `ackdrop reset` makes room")
        }
        (_, 1..) => format!("the oldest {evicted} objects and expired keys have left; the counts are whole"),
        _ if filled >= 80 => "when it is full, the oldest objects and expired keys leave".to_owned(),
        _ => return None,
    };
    Some(format!("memory      {filled} % full: {what}"))
}

fn effect_list(counts: &Value) -> String {
    let effects = fields(counts, "effects").filter(|(_, number)| number.as_u64() != Some(0));
    effects
        .map(|(kind, number)| format!("{kind} {number}"))
        .collect::<Vec<_>>()
        .join(", ")
}

fn dot_if_zero(number: u64) -> String {
    if number == 0 {
        "·".to_owned()
    } else {
        number.to_string()
    }
}

fn count(counts: &Value, name: &str) -> u64 {
    counts.get(name).and_then(Value::as_u64).unwrap_or(0)
}

fn fields<'a>(value: &'a Value, name: &str) -> impl Iterator<Item = (&'a String, &'a Value)> {
    value
        .get(name)
        .and_then(Value::as_object)
        .into_iter()
        .flat_map(Map::iter)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{CommandError, CommandOutcome, TerminalStyle, render};
    use crate::cli::testing::Stub;
    use crate::client::ClientError;

    const PLAIN: TerminalStyle = TerminalStyle { color: false };

    fn stats() -> Value {
        json!({"generation": 1, "since": "2026-01-01T00:00:00Z",
            "providers": {
                "orders": {"class": "key-enforced", "received": 0, "accepted": 0, "operations": {}},
                "stripe": {"class": "key-enforced", "received": 3, "accepted": 1, "replayed": 1, "refused": 0, "read": 1,
                    "answered": 2, "withheld": 1, "lost": 0, "open": 0, "duplicates": 0, "effects": {"charge": 1},
                    "operations": {
                        "charges.create": {"received": 2, "accepted": 1, "replayed": 1, "answered": 1, "withheld": 1},
                        "charges.retrieve": {"received": 1, "read": 1, "answered": 1},
                        "charges.list": {"received": 0}}},
                "smtp": {"class": "key-advisory", "received": 2, "accepted": 2, "answered": 2, "duplicates": 1,
                    "duplicates_by": {"message-id": 0, "content": 1}, "effects": {"message": 2, "recipient": 2},
                    "operations": {"mail.send": {"received": 2, "accepted": 2, "answered": 2}}}},
            "total": {"received": 5, "accepted": 3, "replayed": 1, "read": 1, "answered": 4, "withheld": 1, "duplicates": 1},
            "effects": {"charge": 1, "message": 2, "recipient": 2},
            "faults": {"armed": 0, "fired": 1}, "unmatched": 0})
    }

    #[test]
    fn a_table_says_how_often_it_really_happened() {
        insta::assert_snapshot!(render(&stats(), PLAIN).unwrap(), @r"
                        received  accepted  replayed  read    answered  withheld
    stripe                     3         1         1     1           2         1
      charges.create           2         1         1     ·           1         1
      charges.retrieve         1         ·         ·     1           1         ·
    smtp                       2         2         ·     ·           2         ·
      mail.send                2         2         ·     ·           2         ·
    total                      5         3         1     1           4         1

            class         effects                 duplicates
    stripe  key-enforced  charge 1                         ·
    smtp    key-advisory  message 2, recipient 2           1  (1 by content)

    faults      0 armed, 1 fired
    since       2026-01-01T00:00:00Z (generation 1)
    ");
    }

    #[test]
    fn an_empty_suite_says_so() {
        let empty = json!({"generation": 2, "since": "2026-01-01T00:00:00Z", "providers": {}, "total": {},
            "faults": {"armed": 1, "fired": 0}, "unmatched": 3, "refused_hosts": {"example.com:443": 2, "a.test:80": 1}, "refused_connections": {"http": 12, "smtp": 3},
            "journal_trimmed": {"entries": 7, "bodies": 0}});
        insta::assert_snapshot!(render(&empty, PLAIN).unwrap(), @r"
    No attempt has arrived.

    faults      1 armed, 0 fired
    unmatched   3 (no provider has that path)
    refused     example.com:443 2, a.test:80 1 (no mock has this host; use --stand-in, or --allow-host to reach the real service)
    too many    http 12, smtp 3 (connections refused; --connections or `ulimit -n` allow more)
    journal     let go of its oldest 7 attempts, 0 bodies and 0 headers; the counts are whole
    since       2026-01-01T00:00:00Z (generation 2)
    ");
    }

    #[tokio::test]
    async fn json_is_passed_on_as_it_came() {
        let stub = Stub::answering(200, stats()).await;
        let (ended, text) = stub.run(&["stats", "--json", "--scope", "alice"]).await;
        assert_eq!(ended.unwrap(), CommandOutcome::Success);
        assert_eq!(text, format!("{}\n", stats()));
        assert_eq!(stub.seen(), ["GET /_stats?scope=alice - "]);
    }

    #[tokio::test]
    async fn json_of_something_else_is_not_taken_for_counts() {
        let stub = Stub::answering(200, json!({"hello": 1})).await;
        let (ended, text) = stub.run(&["stats"]).await;
        assert!(matches!(ended, Err(CommandError::Suite(ClientError::NotASuite { .. }))) && text.is_empty());
    }

    #[test]
    fn memory_is_shown_from_80_percent() {
        let line = |used: u64| super::memory(&json!({"limit": 100, "used": used}));
        assert_eq!(line(79), None);
        assert!(line(80).unwrap().contains("80 % full"));
    }
}
