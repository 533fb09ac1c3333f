//! Where n8n comes from: the one on the PATH, or one from npm that is kept for all drills.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use tokio::process::Command;

use super::N8nError;

/// The version of n8n that is installed unless another is asked for.
pub const USUAL_VERSION: &str = "2.41.1";
/// The version of Node that it gets: exactly the one that the tests use.
const NODE: &str = "node@24.24.0";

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
    let installed = install(&begun, version).await;
    if installed.is_ok() && std::fs::rename(&begun, &kept).is_ok() {
        return Ok(program);
    }
    let _ = std::fs::remove_dir_all(&begun);
    if program.folder.join("n8n").exists() {
        return Ok(program);
    }
    installed.map(|()| program)
}

async fn install(folder: &Path, version: &str) -> Result<(), N8nError> {
    let failed = |why: String| N8nError::Install(format!("n8n {version} could not be installed: {why}"));
    std::fs::create_dir_all(folder).map_err(|error| failed(format!("{}: {error}", folder.display())))?;
    let n8n = format!("n8n@{version}");
    // The scripts of two packages are run: one brings Node's program, the other n8n's own database.
    for arguments in [
        &["install", &n8n, NODE, "--omit=dev", "--ignore-scripts"][..],
        &["rebuild", "node", "sqlite3"],
    ] {
        let mut command = Command::new("npm");
        command
            .args(arguments)
            .args(["--no-audit", "--no-fund", "--loglevel=error", "--prefix"])
            .arg(folder);
        command.stdin(Stdio::null()).kill_on_drop(true);
        let output = command.output().await.map_err(|error| failed(error.to_string()))?;
        if !output.status.success() {
            let text = String::from_utf8_lossy(&output.stderr);
            let last: Vec<&str> = text.trim().lines().rev().take(5).collect();
            return Err(failed(last.into_iter().rev().collect::<Vec<_>>().join("\n")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_drill_installs_the_n8n_and_the_node_that_the_tests_use() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/n8n/package-lock.json");
        let lock: serde_json::Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
        let version = |name: &str| {
            lock["packages"][format!("node_modules/{name}")]["version"]
                .as_str()
                .unwrap()
        };
        assert_eq!(super::USUAL_VERSION, version("n8n"));
        assert_eq!(super::NODE, format!("node@{}", version("node")));
    }
}
