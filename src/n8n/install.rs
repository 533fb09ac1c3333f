//! Where n8n comes from: the one on the PATH, or one from npm that is kept for all drills.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

use super::N8nError;

/// The version of n8n that is installed unless another is asked for.
pub const USUAL_VERSION: &str = "2.41.1";
/// The version of Node that it gets: exactly the one that the tests use.
const NODE: &str = "node@24.24.0";

/// The packages of that version, as the tests install them.
const MANIFEST: &str = include_str!("../../tests/n8n/package.json");
const LOCK: &str = include_str!("../../tests/n8n/package-lock.json");
/// After how many downloads the progress is told.
const STEP: usize = 200;

/// An installed n8n.
#[derive(Clone, Debug)]
pub struct Program {
    /// The folder with `n8n`, and with `node` if it brings its own.
    pub(super) folder: PathBuf,
}

/// Finds n8n, or installs it below `cache`. `say` tells a person what takes so long.
///
/// # Errors
///
/// Fails if there is no npm, or if npm fails.
pub async fn find(version: Option<&str>, cache: &Path, say: &mut dyn FnMut(&str)) -> Result<Program, N8nError> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let on_path = |name: &str| std::env::split_paths(&path).find(|folder| folder.join(name).is_file());
    if let (None, Some(folder)) = (version, on_path("n8n")) {
        return Ok(Program { folder });
    }
    let version = version.unwrap_or(USUAL_VERSION);
    if version.is_empty()
        || !version
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-'))
    {
        return Err(N8nError::Install(format!(
            "`{version}` is no version of n8n; write one such as {USUAL_VERSION}"
        )));
    }
    let kept = cache.join(format!("n8n-{version}"));
    let program = Program {
        folder: kept.join("node_modules/.bin"),
    };
    if program.folder.join("n8n").exists() {
        return Ok(program);
    }
    if on_path("npm").is_none() {
        let text = "a workflow file needs n8n, and there is neither `n8n` nor `npm` to install it. Install Node, or use the image ackdrop-n8n (docker/n8n/Dockerfile)";
        return Err(N8nError::Install(text.to_owned()));
    }
    say(&format!(
        "Installing n8n {version} into {}, once: 5 minutes, 3 GB…",
        kept.display()
    ));
    // Two drills may install at once, and one may be interrupted: only a whole folder gets the name that others look for.
    let begun = cache.join(format!("n8n-{version}.{}", std::process::id()));
    let installed = install(&begun, version, say).await;
    if installed.is_ok() && std::fs::rename(&begun, &kept).is_ok() {
        return Ok(program);
    }
    let _ = std::fs::remove_dir_all(&begun);
    if program.folder.join("n8n").exists() {
        return Ok(program);
    }
    installed.map(|()| program)
}

async fn install(folder: &Path, version: &str, say: &mut dyn FnMut(&str)) -> Result<(), N8nError> {
    let failed = |why: String| N8nError::Install(format!("n8n {version} could not be installed: {why}"));
    let unwritable = |error| failed(format!("{}: {error}", folder.display()));
    std::fs::create_dir_all(folder).map_err(unwritable)?;
    let n8n = format!("n8n@{version}");
    let (command, total) = if version == USUAL_VERSION {
        std::fs::write(folder.join("package.json"), MANIFEST).map_err(unwritable)?;
        std::fs::write(folder.join("package-lock.json"), LOCK).map_err(unwritable)?;
        (
            vec!["ci"],
            format!(" of at most {}", LOCK.matches("\"node_modules/").count()),
        )
    } else {
        (vec!["install", &n8n, NODE], String::new())
    };
    let mut progress = |count: usize| say(&format!("  {count}{total} packages…"));
    let arguments = [&command[..], &["--omit=dev", "--ignore-scripts"]].concat();
    npm(folder, &arguments, &mut progress).await.map_err(failed)?;
    say("  Building Node and n8n's database…");
    // The scripts of two packages are run: one brings Node's program, the other n8n's own database.
    npm(folder, &["rebuild", "node", "sqlite3"], &mut |_| {})
        .await
        .map_err(failed)
}

/// Runs npm, and tells how many packages it has fetched. Fails with its last words.
async fn npm(folder: &Path, arguments: &[&str], progress: &mut dyn FnMut(usize)) -> Result<(), String> {
    let mut command = Command::new("npm");
    command
        .args(arguments)
        .args(["--no-audit", "--no-fund", "--loglevel=http", "--prefix"])
        .arg(folder);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    let mut child = command.spawn().map_err(|error| error.to_string())?;
    let mut lines = BufReader::new(child.stderr.take().ok_or("npm has no output")?).split(b'\n');
    let (mut fetched, mut said) = (0, Vec::new());
    while let Ok(Some(line)) = lines.next_segment().await {
        let line = String::from_utf8_lossy(&line);
        if !line.starts_with("npm http") {
            said.push(line.into_owned());
        } else if line.contains(".tgz") {
            fetched += 1;
            if fetched % STEP == 0 {
                progress(fetched);
            }
        }
    }
    match child.wait().await.map_err(|error| error.to_string())?.success() {
        true => Ok(()),
        false => Err(said[said.len().saturating_sub(5)..].join("\n")),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_drill_installs_the_n8n_and_the_node_that_the_tests_use() {
        let lock: serde_json::Value = serde_json::from_str(super::LOCK).unwrap();
        let version = |name: &str| {
            lock["packages"][format!("node_modules/{name}")]["version"]
                .as_str()
                .unwrap()
        };
        assert_eq!(super::USUAL_VERSION, version("n8n"));
        assert_eq!(super::NODE, format!("node@{}", version("node")));
    }
}
