//! The benchmarks page gives each rate once, with its method, and the README's headlines agree with it.

const PAGE: &str = include_str!("../../../docs/benchmarks.md");
const README: &str = include_str!("../../../README.md");

/// Returns the table cell after this label, which must occur once.
fn cell_after(label: &str) -> &'static str {
    let parts: Vec<_> = PAGE.split(&format!("| {label} | ")).collect();
    assert_eq!(parts.len(), 2, "exactly one row must have {label}");
    parts[1].split_once(" |").unwrap().0
}

fn last_number(text: &str) -> u32 {
    let word = text.split_whitespace().last().unwrap();
    word.replace(',', "").parse().unwrap()
}

#[test]
fn the_page_has_each_rate_once_with_command_and_hardware() {
    let (introduction, _) = PAGE.split_once("\n## ").unwrap();
    assert!(introduction.contains(" cores of "), "{introduction}");
    assert!(PAGE.contains("cargo bench --bench peers"));
    for work in ["Charge", "Webhook", "Email of 10 KB", "HTTP relay"] {
        assert!(last_number(cell_after(&format!("{work} | **ackdrop**"))) > 0);
    }
}

#[test]
fn the_headlines_agree_with_the_tables() {
    let (_, figures) = README.split_once("\n## Figures").unwrap();
    assert!(figures.contains(cell_after("Peak memory")));
    for (work, unit) in [
        ("Charge", "charges"),
        ("Webhook", "webhooks"),
        ("Email of 10 KB", "emails"),
    ] {
        let measured = last_number(cell_after(&format!("{work} | **ackdrop**")));
        let rounded = last_number(figures.split_once(unit).unwrap().0);
        assert!(
            rounded.abs_diff(measured) <= 500,
            "{rounded} {unit}, measured {measured}"
        );
    }
}
