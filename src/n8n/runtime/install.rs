//! Where n8n comes from: the one on the PATH, or one from npm that is kept for all drills.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

use crate::n8n::N8nError;

/// The version of n8n that is installed unless another is asked for.
pub const USUAL_VERSION: &str = "2.41.1";
/// The first major version of n8n that has no runnable npm package.
const FIRST_IMAGE_ONLY: u32 = 3;

/// The packages of the usual version. The tests install the same. `allowScripts` names those whose scripts npm 12 may run.
const MANIFEST: &str = include_str!("../../../docker/n8n/npm/package.json");
const LOCK: &str = include_str!("../../../docker/n8n/npm/package-lock.json");
/// Opens a database as the n8n whose program is the argument does. npm reports success even if it has skipped the build of `sqlite3`.
const OPEN_DATABASE: &str = "new (require('module').createRequire(process.argv[1])('sqlite3').Database)(':memory:')";
/// Where an installation has `n8n` and `node`.
const PROGRAMS: &str = "node_modules/.bin";
/// After how many downloads the progress is told.
const STEP: usize = 200;

/// An installed n8n.
#[derive(Clone, Debug)]
pub struct Program {
    /// The folder with `n8n`, and with `node` if it brings its own.
    pub(crate) folder: PathBuf,
}

/// Finds n8n, or installs it below `cache`. `say` tells a person what takes so long.
///
/// # Errors
///
/// Fails if npm does not have this version, if there is no npm, or if what npm installs does not work.
pub async fn find(version: Option<&str>, cache: &Path, say: &mut dyn FnMut(&str)) -> Result<Program, N8nError> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let on_path = |name: &str| std::env::split_paths(&path).find(|folder| folder.join(name).is_file());
    if let (None, Some(folder)) = (version, on_path("n8n")) {
        return Ok(Program { folder });
    }
    let version = version.unwrap_or(USUAL_VERSION);
    check_version(version).map_err(N8nError::Install)?;
    let kept = cache.join(format!("n8n-{version}"));
    let program = Program {
        folder: kept.join(PROGRAMS),
    };
    let Err(defect) = check(&kept).await else {
        return Ok(program);
    };
    if kept.exists() {
        say(&format!("The n8n in {} is broken: {defect}.", kept.display()));
    }
    if on_path("npm").is_none() {
        let text = "a workflow file needs n8n, and there is neither `n8n` nor `npm` to install it. Install Node, or use the image ackdrop-n8n (docker/n8n/Dockerfile)";
        return Err(N8nError::Install(text.to_owned()));
    }
    say(&format!(
        "Installing n8n {version} into {}, once: 5 minutes, 3 GB…",
        kept.display()
    ));
    // Two drills may install at once, and one may be interrupted: only a checked folder gets the name that others look for.
    let begun = cache.join(format!("n8n-{version}.{}", std::process::id()));
    let installed = match install(&begun, version, say).await {
        Ok(()) => keep(&begun, &kept).await,
        Err(why) => Err(why),
    };
    let _ = std::fs::remove_dir_all(&begun);
    match installed {
        // Another drill may have finished its installation in the meantime.
        Err(why) if check(&kept).await.is_err() => Err(N8nError::Install(format!(
            "n8n {version} could not be installed: {why}"
        ))),
        _ => Ok(program),
    }
}

/// Fails with what to do instead, unless npm may have this version.
fn check_version(version: &str) -> Result<(), String> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-');
    if version.is_empty() || !version.chars().all(is_allowed) {
        return Err(format!(
            "`{version}` is no version of n8n; write one such as {USUAL_VERSION}"
        ));
    }
    let version = version.trim_start_matches('v');
    let numbers: Vec<u32> = version.split(['.', '-']).map_while(|part| part.parse().ok()).collect();
    let (major, tag) = match numbers[..] {
        [major, _, _, ..] => (major, version.to_owned()),
        // An image needs a whole version, where npm also takes `3` or `3.1.x`.
        [major, minor] => (major, format!("{major}.{minor}.0")),
        [major] => (major, format!("{major}.0.0")),
        [] => return Ok(()),
    };
    if major < FIRST_IMAGE_ONLY {
        return Ok(());
    }
    Err(format!(
        "n8n {major} comes only as a Docker image, and ackdrop is untested with it. Add ackdrop to that image in a clone of ackdrop:\n  \
         docker build -f docker/Dockerfile -t ackdrop .\n  \
         docker build -f docker/n8n/Dockerfile --build-arg N8N_VERSION={tag} -t ackdrop-n8n .\n\
         Then run it in the folder of your workflow, without --n8n:\n  \
         docker run --rm -v \"$PWD:/w\" ackdrop-n8n drill workflow.json"
    ))
}

/// Fails with what an installation lacks, unless it has n8n, a Node that runs, and its database driver.
async fn check(folder: &Path) -> Result<(), &'static str> {
    let programs = folder.join(PROGRAMS);
    let n8n = std::fs::canonicalize(programs.join("n8n")).map_err(|_| "it has no program `n8n`")?;
    let mut node = Command::new(programs.join("node"));
    // The user's NODE_OPTIONS could make a sound installation fail.
    node.args(["-e", OPEN_DATABASE]).arg(n8n).env_clear();
    match node.stdin(Stdio::null()).kill_on_drop(true).output().await {
        Ok(output) if output.status.success() => Ok(()),
        Ok(_) => Err("its Node cannot load SQLite"),
        Err(_) => Err("it has no Node that runs"),
    }
}

/// Checks a new installation, and moves it to `kept` in place of a broken one.
async fn keep(new: &Path, kept: &Path) -> Result<(), String> {
    check(new).await.map_err(|defect| {
        format!(
            "npm reported success, but {defect}. npm must run the install scripts of `node` and `sqlite3`, which its setting \
             `ignore-scripts` forbids. Or use the image ackdrop-n8n (docker/n8n/Dockerfile)"
        )
    })?;
    // Another drill has been faster, and may be using its installation.
    if check(kept).await.is_ok() {
        return Ok(());
    }
    // Removing 3 GB takes a while, in which another drill could put its installation there. Renaming does not.
    let mut discarded = new.as_os_str().to_owned();
    discarded.push(".broken");
    let _ = std::fs::rename(kept, &discarded);
    let moved = std::fs::rename(new, kept);
    let _ = std::fs::remove_dir_all(&discarded);
    moved.map_err(|error| format!("{}: {error}", kept.display()))
}

async fn install(folder: &Path, version: &str, say: &mut dyn FnMut(&str)) -> Result<(), String> {
    let unwritable = |error| format!("{}: {error}", folder.display());
    std::fs::create_dir_all(folder).map_err(unwritable)?;
    std::fs::write(folder.join("package.json"), manifest(version).to_string()).map_err(unwritable)?;
    let (command, total) = if version == USUAL_VERSION {
        std::fs::write(folder.join("package-lock.json"), LOCK).map_err(unwritable)?;
        (
            vec!["ci"],
            format!(" of at most {}", LOCK.matches("\"node_modules/").count()),
        )
    } else {
        // Older versions, such as 2.20.0, depend on `xlsx` by its URL, which npm 12 rejects by default.
        (vec!["install", "--allow-remote=all"], String::new())
    };
    let mut progress = |count: usize| say(&format!("  {count}{total} packages…"));
    let mut arguments = [&command[..], &["--omit=dev", "--ignore-scripts"]].concat();
    let mut fetched = npm(folder, &arguments, &mut progress).await;
    // npm 10 and early versions of 11 reject the lock file, because it lacks optional peer dependencies. With this flag they install
    // exactly what it lists. Later versions must not get the flag: they would leave out the peer dependencies that n8n needs.
    if fetched.as_ref().is_err_and(|output| output.contains("code EUSAGE")) {
        arguments.push("--legacy-peer-deps");
        fetched = npm(folder, &arguments, &mut progress).await;
    }
    fetched.map_err(|output| last_lines(&output))?;
    say("  Building Node and n8n's database…");
    // The scripts of two packages are run: one brings Node's program, the other n8n's own database.
    let built = npm(folder, &["rebuild", "node", "sqlite3"], &mut |_| {}).await;
    built.map_err(|output| last_lines(&output))
}

fn last_lines(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    lines[lines.len().saturating_sub(5)..].join("\n")
}

/// Returns the `package.json` for a version of n8n. Every version gets the Node that the tests use.
fn manifest(version: &str) -> Value {
    let mut manifest: Value = serde_json::from_str(MANIFEST).expect("the built-in manifest is JSON");
    manifest["dependencies"]["n8n"] = json!(version);
    manifest
}

/// Runs npm, and tells how many packages it has fetched. Fails with its warnings and errors.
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
        false => Err(said.join("\n")),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;
    use std::path::{Path, PathBuf};

    use serde_json::{Value, json};

    use super::{LOCK, PROGRAMS, USUAL_VERSION, check, check_version, keep, manifest};

    /// A Node whose check succeeds, and one whose check fails.
    const SOUND: Option<&str> = Some("/usr/bin/true");
    const WITHOUT_SQLITE: Option<&str> = Some("/usr/bin/false");

    /// Makes an installation whose program `n8n` contains the folder's first name.
    fn installation(cache: &Path, name: &str, node: Option<&str>) -> PathBuf {
        let programs = cache.join(name).join(PROGRAMS);
        std::fs::create_dir_all(&programs).unwrap();
        std::fs::write(programs.join("n8n"), name).unwrap();
        if let Some(node) = node {
            symlink(node, programs.join("node")).unwrap();
        }
        cache.join(name)
    }

    fn first_name(folder: &Path) -> String {
        std::fs::read_to_string(folder.join(PROGRAMS).join("n8n")).unwrap()
    }

    #[test]
    fn a_drill_installs_the_n8n_and_the_node_that_the_tests_use() {
        let lock: Value = serde_json::from_str(LOCK).unwrap();
        let version = |name: &str| &lock["packages"][format!("node_modules/{name}")]["version"];
        assert_eq!(version("n8n"), USUAL_VERSION);
        for n8n in [USUAL_VERSION, "2.20.0"] {
            let manifest = manifest(n8n);
            assert_eq!(manifest["dependencies"], json!({"n8n": n8n, "node": version("node")}));
            assert_eq!(manifest["allowScripts"], json!({"node": true, "sqlite3": true}));
        }
    }

    #[tokio::test]
    async fn a_broken_installation_is_replaced_and_removed() {
        for node in [None, WITHOUT_SQLITE] {
            let cache = tempfile::tempdir().unwrap();
            let kept = installation(cache.path(), "kept", node);
            assert!(check(&kept).await.is_err());
            keep(&installation(cache.path(), "new", SOUND), &kept).await.unwrap();
            assert_eq!(first_name(&kept), "new");
            assert_eq!(std::fs::read_dir(cache.path()).unwrap().count(), 1);
        }
    }

    #[tokio::test]
    async fn a_broken_installation_is_not_kept() {
        for (node, defect) in [(None, "no Node"), (WITHOUT_SQLITE, "cannot load SQLite")] {
            let cache = tempfile::tempdir().unwrap();
            let kept = cache.path().join("kept");
            let error = keep(&installation(cache.path(), "new", node), &kept).await.unwrap_err();
            assert!(error.contains(defect), "{error}");
            assert!(!kept.exists());
        }
    }

    #[tokio::test]
    async fn the_sound_installation_of_another_drill_stays() {
        let cache = tempfile::tempdir().unwrap();
        let kept = installation(cache.path(), "kept", SOUND);
        keep(&installation(cache.path(), "new", SOUND), &kept).await.unwrap();
        assert_eq!(first_name(&kept), "kept");
    }

    #[test]
    fn n8n_3_and_later_come_only_as_an_image() {
        for (version, tag) in [
            ("3.2.1", "3.2.1"),
            ("v3.2.1", "3.2.1"),
            ("3.0.0-rc.1", "3.0.0-rc.1"),
            ("3.1.x", "3.1.0"),
            ("3.x", "3.0.0"),
            ("3", "3.0.0"),
            ("10.1.0", "10.1.0"),
        ] {
            let error = check_version(version).unwrap_err();
            assert!(error.contains("comes only as a Docker image"), "{error}");
            assert!(error.contains(&format!(" --build-arg N8N_VERSION={tag} ")), "{error}");
        }
        assert!(include_str!("../../../docker/n8n/Dockerfile").contains("n8nio/n8n:${N8N_VERSION}"));
        for version in [USUAL_VERSION, "2.3.0", "1.123.3", "latest"] {
            assert_eq!(check_version(version), Ok(()));
        }
    }
}
