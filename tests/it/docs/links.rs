//! Every link between the repository's pages leads somewhere, and the README links every page of the manual.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

/// A Markdown file.
struct Page {
    /// The targets of its links and images within the repository: a file, and an anchor or nothing.
    links: Vec<(PathBuf, String)>,
    anchors: BTreeSet<String>,
}

impl Page {
    fn read(path: &Path) -> Self {
        let text = fs::read_to_string(path).unwrap();
        let (mut links, mut anchors, mut heading) = (Vec::new(), BTreeSet::new(), None);
        for event in Parser::new_ext(&text, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. })
                    if !dest_url.contains([':', '@']) =>
                {
                    let (file, anchor) = dest_url.split_once('#').unwrap_or((&dest_url, ""));
                    let target = if file.is_empty() {
                        path.to_owned()
                    } else {
                        path.with_file_name(file)
                    };
                    links.push((target.canonicalize().unwrap_or(target), anchor.to_owned()));
                }
                Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
                Event::Text(text) | Event::Code(text) => heading.iter_mut().for_each(|heading| heading.push_str(&text)),
                Event::End(TagEnd::Heading(_)) => anchors.extend(heading.take().as_deref().map(anchor)),
                _ => {}
            }
        }
        Self { links, anchors }
    }
}

/// Returns the anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

fn pages(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return is_page(path)
            .then(|| path.canonicalize().unwrap())
            .into_iter()
            .collect();
    }
    let entries = fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
    let own = entries.filter(|path| !path.ends_with("node_modules") && !path.ends_with("target"));
    own.flat_map(|path| pages(&path)).collect()
}

#[test]
fn every_link_has_a_target() {
    let mut broken = Vec::new();
    let roots = [
        "README.md",
        "CHANGELOG.md",
        ".github",
        "docker",
        "docs",
        "examples",
        "mocks",
        "src",
        "tests",
    ];
    for page in roots.iter().flat_map(|root| pages(Path::new(root))) {
        for (target, anchor) in Page::read(&page).links {
            let has_anchor = || anchor.is_empty() || !is_page(&target) || Page::read(&target).anchors.contains(&anchor);
            if !(target.exists() && has_anchor()) {
                broken.push(format!("{}: {}#{anchor}", page.display(), target.display()));
            }
        }
    }
    assert!(broken.is_empty(), "\n{}", broken.join("\n"));
}

#[test]
fn the_readme_links_every_page_of_the_manual() {
    let links = Page::read(Path::new("README.md")).links;
    let mut missing = pages(Path::new("docs"));
    missing.retain(|page| links.iter().all(|(target, _)| target != page));
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn the_commands_of_the_readme_name_files_that_exist() {
    let readme = include_str!("../../../README.md");
    let commands = readme.lines().filter(|line| line.starts_with("ackdrop "));
    let words = commands.flat_map(|line| line.split([' ', '\'']));
    let inputs: Vec<_> = words.filter(|word| word.starts_with("examples/")).collect();
    assert!(!inputs.is_empty() && inputs.iter().all(|input| Path::new(input).exists()));
}
