//! The engine's structure: no import cycle, scenarios in one file, and no provider's name.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Returns the code of a file or folder without comments and tests. Within a folder, `super` is left out: it is the folder.
fn code(path: &Path) -> String {
    if path.is_dir() {
        let files = std::fs::read_dir(path).unwrap();
        return files
            .map(|file| code(&file.unwrap().path()).replace("super::", ""))
            .collect();
    }
    let text = std::fs::read_to_string(path).unwrap();
    let lines = text.lines().take_while(|line| *line != "#[cfg(test)]");
    lines
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns the code of the engine, by module.
fn modules() -> BTreeMap<String, String> {
    let entries = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/drill")).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let all = paths.map(|path| (path.file_stem().unwrap().to_str().unwrap().to_owned(), code(&path)));
    all.filter(|(name, _)| name != "mod" && name != "tests").collect()
}

#[test]
fn its_stages_import_each_other_without_a_cycle() {
    let modules = modules();
    let imports = |code: &str| -> BTreeSet<&String> {
        let is_used = |name: &&String| {
            ["super::", "crate::drill::"]
                .iter()
                .any(|start| code.contains(&format!("{start}{name}::")))
        };
        modules.keys().filter(is_used).collect()
    };
    let mut left: BTreeMap<_, _> = modules.iter().map(|(name, code)| (name, imports(code))).collect();
    assert!(
        left.values().map(BTreeSet::len).sum::<usize>() > 40,
        "the imports are written differently now"
    );
    while !left.is_empty() {
        let is_leaf = |name: &&String| left[*name].iter().all(|used| used == name || !left.contains_key(used));
        let leaf = left
            .keys()
            .copied()
            .find(is_leaf)
            .unwrap_or_else(|| panic!("a cycle among {:?}", left.keys()));
        left.remove(leaf);
    }
}

#[test]
fn only_the_table_names_scenarios_and_no_file_names_a_provider() {
    let modules = modules();
    let rows = modules["scenario"].split("row(\"").skip(1);
    let scenarios: Vec<_> = rows.map(|row| row.split('"').next().unwrap()).collect();
    assert!(scenarios.len() > 25, "{scenarios:?}");
    let providers = [
        "stripe", "orders", "slack", "google", "openai", "resend", "square", "webhook",
    ];
    for (name, code) in modules.iter().filter(|(name, _)| *name != "scenario") {
        // A report also says that a transfer was "reversed", which is not the scenario.
        let is_verb = |word: &&&str| name == "outcome" && **word == "reversed";
        for word in scenarios.iter().filter(|word| !is_verb(word)).chain(&providers) {
            assert!(
                !code.contains(&format!("\"{word}\"")) && !code.contains(&format!(":{word}\"")),
                "{name} names {word}"
            );
        }
    }
}
