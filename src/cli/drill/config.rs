//! The file of `ackdrop drill --config`. Its keys are the names of the flags, and each becomes that flag, so both are checked alike.

use std::ffi::OsString;
use std::path::Path;

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args as _, Command};
use toml::Value;

use super::also::FurtherTrigger;
use super::arguments::Drill;
use crate::input;

const LARGEST_MIB: u64 = 16;
/// The key for the URL or the workflow files, which have no flag.
const TARGET: &str = "target";
const COMMAND: &str = "command";

/// The arguments of a drill with those of its config file.
#[derive(Debug, Default)]
pub(crate) struct Arguments {
    pub(crate) words: Vec<OsString>,
    /// The fields that the file has set.
    pub(in crate::cli) from_file: Vec<String>,
}

/// Adds to the program's arguments what a drill's config file has and they lack. `variable` looks up the environment.
pub(crate) fn with_config(
    words: Vec<OsString>,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<Arguments, String> {
    let mut command = Drill::augment_args(Command::new("drill"))
        .disable_help_flag(true)
        .ignore_errors(true);
    command.build();
    let given = (words.get(1).filter(|word| *word == "drill"))
        .and_then(|_| command.clone().try_get_matches_from(&words[1..]).ok());
    let file = given.as_ref().and_then(|given| given.get_one::<String>("config"));
    let (Some(given), Some(file)) = (&given, file) else {
        return Ok(Arguments {
            words,
            from_file: Vec::new(),
        });
    };
    let text = input::read_file(Path::new(file), LARGEST_MIB).map_err(|error| format!("--config: {error}"))?;
    let place = input::name(Path::new(file));
    // The error's own text would quote the line, which may have a password.
    let table: toml::Table = text.parse().map_err(|error: toml::de::Error| {
        let line = text[..error.span().map_or(0, |span| span.start)].matches('\n').count() + 1;
        format!("{place}, line {line}: {}", error.message())
    })?;
    let mut added = Added::default();
    for (key, value) in &table {
        let result = added.add(&command, given, key, value, variable);
        result.map_err(|why| format!("{place}: `{key}` {why}"))?;
    }
    let mut words = words;
    words.splice(2..2, added.flags.into_iter().map(OsString::from));
    words.extend(added.command.into_iter().map(OsString::from));
    Ok(Arguments {
        words,
        from_file: added.fields,
    })
}

#[derive(Default)]
struct Added {
    flags: Vec<String>,
    /// The words behind all others.
    command: Vec<String>,
    fields: Vec<String>,
}

impl Added {
    fn add(
        &mut self,
        command: &Command,
        given: &ArgMatches,
        key: &str,
        value: &Value,
        variable: &dyn Fn(&str) -> Option<String>,
    ) -> Result<(), String> {
        let is_given = |id: &str| given.value_source(id) == Some(ValueSource::CommandLine);
        let name = key.replace('_', "-");
        if name == TARGET || name == COMMAND {
            if !["workflow", "command", "demo"].into_iter().any(is_given) {
                self.add_target(&name, value, variable)?;
            }
            return Ok(());
        }
        let mut flags = command.get_arguments().filter(|flag| flag.get_id() != "config");
        let flag = flags
            .find(|flag| flag.get_long() == Some(&name))
            .ok_or_else(|| unknown(command, &name))?;
        if is_given(flag.get_id().as_str()) {
            return Ok(());
        }
        self.fields.push(flag.get_id().to_string());
        match (flag.get_action(), value) {
            (ArgAction::SetTrue, Value::Boolean(is_set)) => self.flags.extend(is_set.then(|| format!("--{name}"))),
            (ArgAction::SetTrue, _) => return Err("must be true or false".to_owned()),
            (_, Value::Table(_) | Value::Array(_)) if name == "data" || name == "sweep-data" => {
                self.flags.push(format!("--{name}={}", json(value, variable)?));
            }
            (_, Value::Table(_) | Value::Array(_)) if name == "also" => {
                for one in value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) {
                    let one = json(one, variable)?;
                    let text = one.as_str().map_or_else(|| one.to_string(), str::to_owned);
                    if !(one.is_string() || one.is_object()) {
                        return Err("takes texts in quotes or tables".to_owned());
                    }
                    FurtherTrigger::parse(&text)?;
                    self.flags.push(format!("--{name}={text}"));
                }
            }
            (ArgAction::Set, Value::Array(_)) => return Err("takes one value, not a list".to_owned()),
            _ => {
                for text in texts(value, variable)? {
                    check(flag, &text)?;
                    self.flags.push(format!("--{name}={text}"));
                }
            }
        }
        Ok(())
    }

    fn add_target(
        &mut self,
        name: &str,
        value: &Value,
        variable: &dyn Fn(&str) -> Option<String>,
    ) -> Result<(), String> {
        let words = texts(value, variable)?;
        self.fields
            .push(if name == TARGET { "workflow" } else { COMMAND }.to_owned());
        match value {
            _ if name == TARGET && words.iter().any(|word| word.starts_with('-') && word != "-") => {
                return Err("takes a URL or workflow files, and no flags".to_owned());
            }
            _ if name == TARGET => self.flags.extend(words),
            Value::Array(_) => self.command = [vec!["--".to_owned()], words].concat(),
            _ => self.command = [["--", "sh", "-c"].map(str::to_owned).to_vec(), words].concat(),
        }
        Ok(())
    }
}

/// Checks a value as its flag does, so that the error can name the file and the key.
fn check(flag: &Arg, text: &str) -> Result<(), String> {
    let value = Arg::new("value")
        .allow_hyphen_values(true)
        .value_parser(flag.get_value_parser().clone());
    let checked = Command::new("drill")
        .arg(value)
        .try_get_matches_from(["drill", "--", text]);
    checked.map(drop).map_err(|error| {
        let allowed: Vec<_> = flag
            .get_possible_values()
            .iter()
            .map(|one| one.get_name().to_owned())
            .collect();
        match std::error::Error::source(&error) {
            Some(why) => format!("is wrong: {why}"),
            None => format!("must be one of: {}", allowed.join(", ")),
        }
    })
}

fn unknown(command: &Command, name: &str) -> String {
    let known = command
        .get_arguments()
        .filter_map(Arg::get_long)
        .chain([TARGET, COMMAND]);
    let nearest = known
        .filter(|known| *known != "config")
        .min_by_key(|known| strsim::levenshtein(known, name));
    let nearest = nearest.filter(|nearest| strsim::levenshtein(nearest, name) <= 2);
    let hint = nearest
        .map(|nearest| format!(" Did you mean `{nearest}`?"))
        .unwrap_or_default();
    format!(
        "is unknown. The keys are `{TARGET}`, `{COMMAND}` and the flags of `ackdrop drill --help`, without their dashes.{hint}"
    )
}

fn texts(value: &Value, variable: &dyn Fn(&str) -> Option<String>) -> Result<Vec<String>, String> {
    let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let texts = values.iter().map(|value| match value {
        Value::String(text) => expanded(text, variable),
        Value::Integer(number) => Ok(number.to_string()),
        _ => Err("takes a text in quotes, a whole number, or a list of these".to_owned()),
    });
    texts.collect()
}

fn json(value: &Value, variable: &dyn Fn(&str) -> Option<String>) -> Result<serde_json::Value, String> {
    match value {
        Value::String(text) => expanded(text, variable).map(Into::into),
        Value::Array(items) => items.iter().map(|item| json(item, variable)).collect(),
        Value::Table(fields) => (fields.iter())
            .map(|(name, value)| Ok((name.clone(), json(value, variable)?)))
            .collect(),
        Value::Datetime(time) => Ok(time.to_string().into()),
        other => Ok(serde_json::json!(other)),
    }
}

/// Replaces each `${NAME}` by its variable. `$${` stands for `${`, and `$NAME` stays for a shell.
fn expanded(text: &str, variable: &dyn Fn(&str) -> Option<String>) -> Result<String, String> {
    let (mut done, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once("${") {
        done += before;
        if before.ends_with('$') {
            (done, rest) = (done + "{", after);
            continue;
        }
        let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let name = after.split_once('}').filter(|(name, _)| is_name(name));
        let (name, after) =
            name.ok_or("has a `${` without a variable's name and `}`. Write `$${` to leave it to a shell")?;
        done += &variable(name).ok_or_else(|| format!("needs the variable {name}, which is not set"))?;
        rest = after;
    }
    Ok(done + rest)
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches as _;

    use super::*;
    use crate::drill::spec::DrillSpec;

    fn read(file: &[u8], flags: &[&str]) -> Result<DrillSpec, String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("drill.toml");
        std::fs::write(&path, file).unwrap();
        let words = ["ackdrop", "drill", "--config", path.to_str().unwrap()];
        let words = words.iter().chain(flags).map(OsString::from).collect();
        let words = with_config(words, &|name| (name == "PORT").then(|| "3000".to_owned()))?.words;
        let matches = Drill::augment_args(Command::new("drill")).try_get_matches_from(&words[1..]);
        Ok(Drill::from_arg_matches(&matches.unwrap()).unwrap().spec)
    }

    const FILE: &str = r#"
        target = "http://localhost:${PORT}/webhook"
        data = { metadata = { user = "{run}", port = "${PORT}" }, amount = 5 }
        app = "PORT=${PORT} serve $HOME $${SMTP_HOST}"
        database = "sqlite:${UNSET}"
        skip = ["lease", "hang"]
        hold_limit = "3s"
        jobs = 2
        once = true
    "#;

    #[test]
    fn flags_win_over_the_file_which_fills_in_the_rest() {
        let with_mark = format!("\u{feff}{}", FILE.replace('\n', "\r\n"));
        for file in [FILE, &with_mark] {
            let spec = read(
                file.as_bytes(),
                &["--database", "sqlite:a.db", "--skip=twins", "-H", "A: b"],
            )
            .unwrap();
            assert_eq!(spec.workflow.as_deref(), Some("http://localhost:3000/webhook"));
            assert_eq!(spec.app.as_deref(), Some("PORT=3000 serve $HOME ${SMTP_HOST}"));
            let data: serde_json::Value = serde_json::from_str(spec.data.as_ref().unwrap()).unwrap();
            assert_eq!(
                data,
                serde_json::json!({"metadata": {"user": "{run}", "port": "3000"}, "amount": 5})
            );
            let flags = spec.flags(|name| ["database", "skip", "hold_limit", "jobs", "once"].contains(&name));
            assert_eq!(
                flags,
                "--skip twins --once --database sqlite:a.db --hold-limit 3s --jobs 2 "
            );
        }
        assert_eq!(read(b"command = ['a', '-b']", &[]).unwrap().command, ["a", "-b"]);
        assert_eq!(read(b"target = 'a.json'", &["--", "job"]).unwrap().workflow, None);
    }

    #[test]
    fn an_error_names_the_file_and_the_key_or_line() {
        for (file, error) in [
            (FILE, "`database` needs the variable UNSET"),
            ("databse = 'x'", "Did you mean `database`?"),
            ("quiet = 6", "`quiet` is wrong: `6` is not a duration"),
            ("fail-on = 'safe'", "`fail-on` must be one of: lost"),
            ("once = 'yes'", "`once` must be true or false"),
            ("app = ['a', 'b']", "`app` takes one value"),
            ("app = '${A:-b}'", "`app` has a `${` without"),
            ("once = true\ndatabase = postgres://u:hunter2@db", "line 2"),
        ] {
            let found = read(file.as_bytes(), &[]).unwrap_err();
            assert!(
                found.contains("drill.toml") && found.contains(error) && !found.contains("hunter2"),
                "{found}"
            );
        }
    }
}
