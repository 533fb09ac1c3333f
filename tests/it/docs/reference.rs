//! Generates the reference pages from the command line's definition. `WRITE_DOCS=1 cargo test --test it docs` writes them.

use std::fmt::Write as _;
use std::{env, fs};

use ackdrop::cli::Cli;
use ackdrop::config::SETTINGS;
use clap::{Arg, Command, CommandFactory as _};

const MARKER: &str = "<!-- The rest is generated: WRITE_DOCS=1 cargo test --test it docs -->\n";

/// The options that commands for a running server share.
const SHARED: [&str; 4] = ["url", "scope", "token", "json"];

fn compare(path: &str, generated: &str) {
    let page = fs::read_to_string(path).unwrap();
    let (head, _) = page.split_once(MARKER).expect("the page has the marker");
    let wanted = format!("{head}{MARKER}{generated}");
    if env::var_os("WRITE_DOCS").is_some() {
        return fs::write(path, wanted).unwrap();
    }
    assert!(
        page == wanted,
        "{path} is outdated: WRITE_DOCS=1 cargo test --test it docs"
    );
}

/// Escapes text for a table cell, outside its code spans.
fn escaped(text: &str) -> String {
    let parts = text.split('`').enumerate().map(|(index, part)| match index % 2 {
        0 => part.replace('*', "\\*").replace('$', "\\$"),
        _ => part.to_owned(),
    });
    parts.collect::<Vec<_>>().join("`").replace('|', "\\|")
}

#[test]
fn the_configuration_page_has_every_setting() {
    let mut groups: Vec<&str> = Vec::new();
    for setting in SETTINGS.iter() {
        if !groups.contains(&setting.group) {
            groups.push(setting.group);
        }
    }
    let mut page = String::new();
    for group in groups {
        write!(
            page,
            "\n## {group}\n\n|flag, variable|default|meaning|\n|---|---|---|\n"
        )
        .unwrap();
        for setting in SETTINGS.iter().filter(|setting| setting.group == group) {
            let (flag, variable) = (setting.name.replace('_', "-"), setting.name.to_uppercase());
            let value = if setting.is_switch() {
                String::new()
            } else {
                format!(" {}", setting.value_name)
            };
            let default = if setting.default.is_empty() {
                String::new()
            } else {
                format!("`{}`", setting.default)
            };
            let help = escaped(setting.help);
            writeln!(page, "|`--{flag}{value}`<br>`ACKDROP_{variable}`|{default}|{help}|").unwrap();
        }
    }
    compare("docs/configuration.md", &page);
}

#[test]
fn the_cli_page_has_every_command_and_option() {
    let cli = Cli::command();
    let stats = cli.find_subcommand("stats").unwrap();
    let mut page = format!("\n## Shared options\n{}", options(stats.get_arguments()));
    for command in cli.get_subcommands().filter(|command| command.get_name() != "serve") {
        describe(&mut page, "##", "ackdrop", command);
    }
    compare("docs/cli.md", &page);
}

fn describe(page: &mut String, level: &str, parent: &str, command: &Command) {
    let name = format!("{parent} {}", command.get_name());
    let about = command.get_about().unwrap().to_string();
    write!(page, "\n{level} {name}\n\n{}.", escaped(&about)).unwrap();
    let is_shared = |arg: &&Arg| arg.get_long().is_some_and(|long| SHARED.contains(&long));
    let has_shared = command.get_arguments().filter(is_shared).count() == SHARED.len();
    page.push_str(if has_shared {
        " Takes the [shared options](#shared-options).\n"
    } else {
        "\n"
    });
    page.push_str(&options(
        command.get_arguments().filter(|arg| !(has_shared && is_shared(arg))),
    ));
    if let Some(more) = command.get_after_help() {
        write!(page, "\n```text\n{more}\n```\n").unwrap();
    }
    for subcommand in command.get_subcommands() {
        describe(page, "###", &name, subcommand);
    }
}

fn options<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let rows: String = arguments.filter(|arg| !arg.is_hide_set()).map(row).collect();
    if rows.is_empty() {
        rows
    } else {
        format!("\n|argument|meaning|\n|---|---|\n{rows}")
    }
}

fn row(arg: &Arg) -> String {
    let takes_values = arg.get_action().takes_values();
    let names = [
        arg.get_short().map(|short| format!("-{short},")),
        arg.get_long().map(|long| format!("--{long}")),
        takes_values.then(|| arg.get_value_names().unwrap()[0].to_string()),
    ];
    let mut help = arg.get_help().unwrap().to_string();
    let values: Vec<String> = arg
        .get_possible_values()
        .iter()
        .map(|value| format!("`{}`", value.get_name()))
        .collect();
    if takes_values && !values.is_empty() {
        write!(help, ": {}", values.join(", ")).unwrap();
    }
    if let [default] = arg.get_default_values() {
        write!(help, " [default: {}]", default.display()).unwrap();
    }
    let names: Vec<String> = names.into_iter().flatten().collect();
    format!("|{}|{}|\n", escaped(&format!("`{}`", names.join(" "))), escaped(&help))
}

#[test]
fn help_uses_the_words_of_the_manual() {
    let mut commands = vec![Cli::command()];
    while let Some(mut command) = commands.pop() {
        let help = command.render_long_help().to_string().to_lowercase();
        for word in [
            "suite",
            "world",
            " cell",
            "plays",
            "an answer",
            "the answer",
            "a mail ",
            " mails",
            "made up",
            "refuse",
        ] {
            assert!(!help.contains(word), "`{word}` in the help of {}", command.get_name());
        }
        commands.extend(command.get_subcommands().cloned());
    }
}
