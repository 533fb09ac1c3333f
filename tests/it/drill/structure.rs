//! The engine's structure: no import cycle, scenarios in one file, no provider's name, and no use of the deprecated items.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Returns the code of the engine without comments and tests, by module. A folder is one module.
fn modules() -> BTreeMap<String, String> {
    let code = |file: &Path| {
        let text = std::fs::read_to_string(file).unwrap();
        let lines = text.lines().take_while(|line| *line != "#[cfg(test)]");
        lines
            .filter(|line| !line.trim_start().starts_with("//"))
            .collect::<Vec<_>>()
            .join("\n")
    };
    let entries = |folder: &Path| std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let module = |path: std::path::PathBuf| {
        let text = match path.is_dir() {
            // Within a folder, `super` is the folder.
            true => entries(&path)
                .map(|file| {
                    if file.ends_with("mod.rs") {
                        code(&file)
                    } else {
                        code(&file).replace("super::", "")
                    }
                })
                .collect(),
            false => code(&path),
        };
        (path.file_stem().unwrap().to_str().unwrap().to_owned(), text)
    };
    let all = entries(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src/drill")).map(module);
    all.filter(|(name, _)| name != "mod" && name != "tests").collect()
}

#[test]
fn its_files_import_each_other_without_a_cycle_and_none_imports_the_deprecated_items() {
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
        left.values().map(BTreeSet::len).sum::<usize>() > 100,
        "the imports are written differently now"
    );
    assert!(left.values().flatten().all(|name| *name != "deprecated"));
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
    assert!(scenarios.len() > 15, "{scenarios:?}");
    let providers = [
        "stripe", "orders", "slack", "google", "openai", "resend", "square", "webhook",
    ];
    for (name, code) in modules
        .iter()
        .filter(|(name, _)| !["scenario", "deprecated"].contains(&name.as_str()))
    {
        for word in scenarios.iter().chain(&providers) {
            assert!(
                !code.contains(&format!("\"{word}\"")) && !code.contains(&format!(":{word}\"")),
                "{name} names {word}"
            );
        }
    }
}
