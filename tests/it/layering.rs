//! Holds the drawing: imports go one way, and no provider knows another. The scripted model is no provider, and knows none.

use std::fs;
use std::path::{Path, PathBuf};

/// The modules, each with its height: a module may use what is lower, and its own.
const HEIGHTS: [(&str, u8); 34] = [
    ("deprecated", 13),
    ("fuzzing", 13),
    ("program", 13),
    ("cli", 12),
    ("config", 11),
    ("suite", 10),
    ("server", 9),
    ("admin", 8),
    ("n8n", 8),
    ("drill", 7),
    ("expect", 7),
    ("mocks", 7),
    ("page", 7),
    ("relay", 7),
    ("net", 6),
    ("attempt", 5),
    ("deliver", 4),
    ("faults", 4),
    ("idempotency", 4),
    ("fingerprint", 3),
    ("mime", 2),
    ("store", 2),
    ("ledger", 1),
    ("database", 1),
    ("html", 1),
    ("blocking", 0),
    ("client", 0),
    ("compression", 0),
    ("duration", 0),
    ("firewall", 0),
    ("input", 0),
    ("replace", 0),
    ("terminal", 0),
    ("text", 0),
];

fn height(module: &str) -> u8 {
    let found = HEIGHTS.iter().find(|(name, _)| *name == module);
    found.unwrap_or_else(|| panic!("`{module}` is not in the drawing")).1
}

/// Returns which module a file belongs to, and within `mocks` which provider.
fn place(path: &Path) -> (String, Option<String>) {
    let mut parts = path
        .components()
        .map(|c| c.as_os_str().to_string_lossy().trim_end_matches(".rs").to_owned());
    let (root, first) = (parts.next().unwrap(), parts.next().unwrap());
    if root == "mocks" {
        ("mocks".into(), Some(first))
    } else {
        (first, None)
    }
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    entries
        .flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] })
        .filter(|p| p.extension().is_some_and(|e| e == "rs"))
        .collect()
}

/// Finds what stands behind `crate::` in the code, single or in braces; comments and tests' own code count as well.
fn uses(text: &str) -> Vec<String> {
    let code: String = text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect::<Vec<_>>()
        .join("\n");
    let mut found = Vec::new();
    for (at, _) in code.match_indices("crate::") {
        let rest = &code[at + "crate::".len()..];
        let list = rest
            .strip_prefix('{')
            .map_or(rest, |list| &list[..list.find('}').unwrap_or(list.len())]);
        let many = rest.starts_with('{');
        for item in list.split(',').take(if many { usize::MAX } else { 1 }) {
            let path: String = item
                .trim()
                .chars()
                .take_while(|c| c.is_alphanumeric() || matches!(c, '_' | ':'))
                .collect();
            found.push(path);
        }
    }
    found
}

#[test]
fn imports_go_one_way() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut seen = 0;
    for file in files(&root.join("src")).into_iter().chain(files(&root.join("mocks"))) {
        let relative = file.strip_prefix(root).unwrap();
        let (module, provider) = place(relative);
        if matches!(module.as_str(), "lib" | "main") || provider.as_deref() == Some("mod") {
            continue;
        }
        // Released items stay at their paths. That is the only exception.
        let code = fs::read_to_string(&file).unwrap();
        for used in uses(&code.replace("\npub use crate::deprecated::", "\n")) {
            let target = used.split("::").next().unwrap();
            // The crate's root re-exports the suite, and the macro for former names.
            if target == "renamed" {
                continue;
            }
            let target = if target == "Suite" { "suite" } else { target };
            if target == "mocks" && provider.is_some() {
                let other = used.split("::").nth(1);
                assert!(
                    other == provider.as_deref() || other == Some("scripted"),
                    "{relative:?} knows another provider: {used}"
                );
            }
            if target != module {
                assert!(
                    height(target) < height(&module),
                    "{relative:?} uses crate::{used}, against the arrows"
                );
            }
            seen += 1;
        }
    }
    assert!(seen > 100, "only {seen} imports were read");
}

/// Only the rules themselves and `attempt/fault.rs` tell the modes of the faults apart. All else asks that file how an attempt goes on.
#[test]
fn one_file_gives_the_fault_modes_their_meaning() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let is_home = |file: &Path| file.starts_with("src/faults") || file == Path::new("src/attempt/fault.rs");
    let (mut homes, mut strangers) = (0, Vec::new());
    for file in files(&root.join("src")).into_iter().chain(files(&root.join("mocks"))) {
        let relative = file.strip_prefix(root).unwrap();
        let text = fs::read_to_string(&file).unwrap();
        let names_modes = ["FaultAction", "FaultMode", "DeliveryFault", "RequestLoss"]
            .iter()
            .any(|name| text.contains(name));
        match is_home(relative) {
            true => homes += usize::from(names_modes),
            false if names_modes => strangers.push(relative.to_owned()),
            false => {}
        }
    }
    assert!(homes > 2, "the names of the modes are different now");
    assert_eq!(
        strangers,
        Vec::<PathBuf>::new(),
        "these decide themselves what a fault does"
    );
}

/// Returns the files of product code in a folder, with their code. Tests are left out.
fn product_code(folder: &str) -> Vec<(PathBuf, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |file: PathBuf| {
        let text = fs::read_to_string(&file).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned();
        (file.strip_prefix(root).unwrap().to_owned(), code)
    };
    let is_test = |file: &Path| file.iter().any(|part| part == "tests" || part == "tests.rs");
    let all = files(&root.join(folder)).into_iter().map(read);
    all.filter(|(file, _)| !is_test(file)).collect()
}

#[test]
fn each_folder_of_n8n_uses_only_those_before_it() {
    let folders = ["model", "analysis", "prepare", "runtime", "drill", "fix"];
    for (position, folder) in folders.iter().enumerate() {
        for (file, code) in product_code(&format!("src/n8n/{folder}")) {
            for later in &folders[position + 1..] {
                assert!(!code.contains(&format!("crate::n8n::{later}")), "{file:?} uses {later}");
            }
        }
    }
}

#[test]
fn the_command_line_neither_searches_branches_nor_repairs() {
    for (file, code) in product_code("src/cli") {
        for step in ["Bundle", "Findings", "RepeatedWrite", ".cases("] {
            assert!(!code.contains(step), "{file:?} uses {step}");
        }
    }
}

#[test]
fn the_parameters_of_a_node_are_read_through_the_model() {
    let code = product_code("src");
    let outside = code.iter().filter(|(file, _)| !file.starts_with("src/n8n/model"));
    let count: usize = outside.map(|(_, code)| code.matches(r#"["parameters"]"#).count()).sum();
    assert!(count < 30, "{count}");
}

#[test]
fn no_source_includes_a_file_of_the_tests() {
    for file in files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")) {
        let code = fs::read_to_string(&file).unwrap();
        for included in code.split("include_").skip(1) {
            let path = included.split(')').next().unwrap();
            assert!(!path.contains("/tests/"), "{file:?} includes {path}");
        }
    }
}
