//! Commands, each with all the processes that it starts.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process, kill_process_group, test_kill_process_group};
use tokio::io::AsyncReadExt as _;
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::drill::observed::{EndKind, TriggerEnd};
use crate::duration;
use crate::firewall::Firewall;
use crate::ledger::secrets;

/// The number of bytes that are kept of a command's last output.
const TAIL: usize = 4_000;
/// The most bytes of an output that is read as a value.
const MAX_OUTPUT: usize = 16 << 20;
/// The number of lines that are shown of each output of a failed command.
const SHOWN_LINES: usize = 12;
/// How many processes may start while one scan lasts.
const WRAP_MARGIN: i32 = 1_000;
/// The variable by which a process is found that has left its command's process group.
const TREE_VARIABLE: &str = "DRILL_PROCESS_TREE";

/// A command with all that it started. Dropping it kills them.
#[derive(Debug)]
pub(crate) struct ProcessTree {
    group: Option<Pid>,
    mark: String,
    /// What only a process of its run knows. One that has all of it in its arguments or variables is waited for, but not killed.
    hints: Vec<String>,
    has_ended: AtomicBool,
}

/// The first process of a tree, whose exit code is the command's.
#[derive(Debug)]
pub(crate) struct Leader {
    child: Child,
    outputs: [OutputTail; 2],
}

/// The task that reads an output, and the last bytes of it.
type OutputTail = (JoinHandle<()>, Arc<Mutex<Vec<u8>>>);

/// Starts a command, behind the firewall if there is one.
pub(crate) fn spawn(
    words: &[String],
    env: &BTreeMap<String, String>,
    firewall: Option<&Arc<Firewall>>,
) -> Result<(Leader, ProcessTree), TriggerEnd> {
    spawn_keeping(words, env, firewall, TAIL)
}

/// Does the same, and keeps so many bytes of its standard output.
fn spawn_keeping(
    words: &[String],
    env: &BTreeMap<String, String>,
    firewall: Option<&Arc<Firewall>>,
    bytes: usize,
) -> Result<(Leader, ProcessTree), TriggerEnd> {
    static TREES: AtomicU64 = AtomicU64::new(0);
    let Some((program, arguments)) = words.split_first() else {
        return Err(TriggerEnd::new(EndKind::NotStarted, "there is no command"));
    };
    let mark = format!("{}-{}", std::process::id(), TREES.fetch_add(1, Ordering::Relaxed));
    let mut command = Command::new(program);
    command
        .args(arguments)
        .envs(env)
        .env(TREE_VARIABLE, &mark)
        .process_group(0);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let child = match firewall {
        Some(firewall) => firewall.spawn(command),
        None => command.spawn(),
    };
    let mut child = child.map_err(|error| TriggerEnd::new(EndKind::NotStarted, format!("{program}: {error}")))?;
    let tree = ProcessTree {
        group: child.id().and_then(|id| i32::try_from(id).ok()).and_then(Pid::from_raw),
        mark: format!("{TREE_VARIABLE}={mark}\0"),
        hints: Vec::new(),
        has_ended: AtomicBool::new(false),
    };
    let outputs = [
        follow(child.stderr.take(), firewall, TAIL),
        follow(child.stdout.take(), firewall, bytes),
    ];
    Ok((Leader { child, outputs }, tree))
}

/// Runs a command to its end. Dropping the future kills it.
pub(crate) async fn execute(words: &[String]) -> TriggerEnd {
    match spawn(words, &BTreeMap::new(), None) {
        Ok((leader, _tree)) => leader.wait().await,
        Err(end) => end,
    }
}

/// Runs a script to its end, and returns its standard output. Whatever it leaves running is killed. Fails with what went wrong.
pub(crate) async fn output(
    script: &str,
    env: &BTreeMap<String, String>,
    firewall: Option<&Arc<Firewall>>,
    limit: Duration,
) -> Result<String, String> {
    let (mut leader, tree) = spawn_keeping(&shell(script), env, firewall, MAX_OUTPUT).map_err(|end| end.text)?;
    let Ok(status) = timeout(limit, leader.child.wait()).await else {
        return Err(format!(
            "it had not ended after {} (--timeout).{}",
            duration::text(limit),
            leader.last_output().shown()
        ));
    };
    if !status.is_ok_and(|status| status.success()) {
        return Err(leader.wait().await.text);
    }
    // The output ends only with the last process that has it open.
    tree.kill();
    let [_, (reader, kept)] = leader.outputs;
    drop(timeout(limit, reader).await);
    match &kept.lock().unwrap_or_else(PoisonError::into_inner)[..] {
        bytes if bytes.len() == MAX_OUTPUT => Err(format!("it printed more than {} MiB", MAX_OUTPUT >> 20)),
        bytes => Ok(String::from_utf8_lossy(bytes).into_owned()),
    }
}

/// The last bytes that a command has printed, to standard error and to standard output.
#[derive(Debug)]
pub(crate) struct LastOutput([Arc<Mutex<Vec<u8>>>; 2]);

impl LastOutput {
    fn lines(&self) -> [Vec<String>; 2] {
        self.0
            .each_ref()
            .map(|kept| last_lines(&kept.lock().unwrap_or_else(PoisonError::into_inner)))
    }

    /// Returns the last lines, to follow a sentence.
    pub(crate) fn shown(&self) -> String {
        let outputs = ["standard error", "standard output"].into_iter().zip(self.lines());
        let outputs = outputs.filter(|(_, lines)| !lines.is_empty());
        let shown = outputs.map(|(name, lines)| format!("\nThe end of its {name}:\n  {}", lines.join("\n  ")));
        secrets::clean(&shown.collect::<String>()).into_owned()
    }
}

/// Returns the words that make `sh` run a command.
pub(crate) fn shell(command: &str) -> [String; 3] {
    ["sh", "-c", command].map(str::to_owned)
}

impl Leader {
    pub(crate) fn last_output(&self) -> LastOutput {
        LastOutput(self.outputs.each_ref().map(|(_, kept)| Arc::clone(kept)))
    }

    pub(crate) async fn wait(mut self) -> TriggerEnd {
        let status = match self.child.wait().await {
            Ok(status) if status.success() => return TriggerEnd::new(EndKind::Success, "exit code 0"),
            Ok(status) => status,
            Err(error) => return TriggerEnd::new(EndKind::Error, error.to_string()),
        };
        let output = self.last_output();
        for (reader, _) in self.outputs {
            // A process that the command left behind may keep the pipe open.
            drop(timeout(Duration::from_millis(100), reader).await);
        }
        let outputs = output.lines();
        let last = outputs
            .iter()
            .find_map(|lines| lines.last())
            .map_or("", |line| line.trim());
        let (kind, mut text) = match status.code() {
            Some(126 | 127) => (EndKind::NotStarted, last.to_owned()),
            Some(code) if last.is_empty() => (EndKind::Error, format!("exit code {code}")),
            Some(code) => (EndKind::Error, format!("exit code {code}: {last}")),
            None => (EndKind::Error, status.to_string()),
        };
        // The last line is often only the end of a stack trace, and some languages print their errors to standard output.
        if outputs.concat().len() > 1 {
            text += &output.shown();
        }
        TriggerEnd::new(kind, text)
    }
}

/// Returns the last lines of an output that have words.
fn last_lines(tail: &[u8]) -> Vec<String> {
    let tail = &tail[tail.len().saturating_sub(TAIL)..];
    let text = String::from_utf8_lossy(tail);
    let mut lines: Vec<_> = text.lines().filter(|line| line.contains(char::is_alphabetic)).collect();
    // A full tail begins in the middle of a line, perhaps of a secret that can no longer be recognised.
    if tail.len() == TAIL && lines.len() > 1 {
        lines.remove(0);
    }
    let shown = &lines[lines.len().saturating_sub(SHOWN_LINES)..];
    shown.iter().map(|line| line.trim_end().to_owned()).collect()
}

impl ProcessTree {
    /// Starts a shell that kills the tree's process group when its input closes. That happens even if this process is killed.
    pub(crate) fn watchdog(&self) -> Option<Child> {
        let script = format!("read -r _; kill -s KILL -- -{}", self.group?.as_raw_nonzero());
        let mut command = Command::new("sh");
        command.args(["-c", &script]).process_group(0).kill_on_drop(true);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        command.spawn().ok()
    }

    /// Also waits for processes that have left the group and dropped their variables, if they know all of these texts.
    pub(crate) fn with_hints(mut self, hints: Vec<String>) -> Self {
        self.hints = hints;
        self
    }

    /// Returns whether any of its processes still runs.
    pub(crate) fn is_running(&self) -> bool {
        if self.has_ended.load(Ordering::Relaxed) {
            return false;
        }
        let is_running = match self.members(&self.hints) {
            // A process that forks and exits during one scan hides its child from it.
            Some(members) => !members.is_empty() || self.members(&self.hints).is_some_and(|again| !again.is_empty()),
            None => self.group.is_some_and(|group| test_kill_process_group(group).is_ok()),
        };
        self.has_ended.store(!is_running, Ordering::Relaxed);
        is_running
    }

    pub(crate) fn kill(&self) {
        let Some(group) = self.group.filter(|_| !self.has_ended.load(Ordering::Relaxed)) else {
            return;
        };
        // An error means that the processes have ended.
        let _ = kill_process_group(group, Signal::KILL);
        for member in self.members(&[]).into_iter().flatten() {
            let _ = kill_process(member, Signal::KILL);
        }
    }

    /// Lists the living processes that are in its group, have its variable or know all hints. Returns `None` on a system without `/proc`.
    fn members(&self, hints: &[String]) -> Option<Vec<Pid>> {
        let group = self.group?.as_raw_nonzero().get();
        // Only a process that is younger than the leader can be a member. Ids count up, until they wrap around.
        let load = std::fs::read_to_string("/proc/loadavg").ok()?;
        let newest: i32 = load.split_whitespace().last()?.parse().ok()?;
        let is_younger = |id: &i32| *id >= group || (newest < group && *id <= newest + WRAP_MARGIN);
        let is_member = |id: &str| {
            let is_related = || {
                let read = |file: &str| std::fs::read(format!("/proc/{id}/{file}")).unwrap_or_default();
                let known = [read("environ"), read("cmdline")].concat();
                let knows = |text: &String| memchr::memmem::find(&known, text.as_bytes()).is_some();
                knows(&self.mark) || (!hints.is_empty() && hints.iter().all(knows))
            };
            stat(id).is_some_and(|stat| !stat.is_zombie && (stat.group == group || is_related()))
        };
        let names = std::fs::read_dir("/proc")
            .ok()?
            .filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let members = names.filter_map(|name| name.parse().ok().filter(|id| is_younger(id) && is_member(&name)));
        Some(members.filter_map(Pid::from_raw).collect())
    }
}

impl Drop for ProcessTree {
    fn drop(&mut self) {
        self.kill();
    }
}

struct ProcessStatus {
    is_zombie: bool,
    group: i32,
}

fn stat(process: &str) -> Option<ProcessStatus> {
    let text = std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    let fields: Vec<&str> = text.rsplit_once(") ")?.1.splitn(4, ' ').collect();
    Some(ProcessStatus {
        is_zombie: *fields.first()? == "Z",
        group: fields.get(2)?.parse().ok()?,
    })
}

/// Reads a pipe to its end in a task, and keeps its last bytes. The firewall gets each line.
fn follow(
    pipe: Option<impl tokio::io::AsyncRead + Unpin + Send + 'static>,
    firewall: Option<&Arc<Firewall>>,
    bytes: usize,
) -> OutputTail {
    let firewall = firewall.cloned();
    let tail = Arc::<Mutex<Vec<u8>>>::default();
    let kept = Arc::clone(&tail);
    let reader = tokio::spawn(async move {
        let Some(mut pipe) = pipe else { return };
        let (mut buffer, mut unread) = ([0; 4096], Vec::new());
        let show = |lines: &[u8]| {
            if let Some(firewall) = &firewall {
                firewall.read_output(&String::from_utf8_lossy(lines));
            }
        };
        while let Ok(read @ 1..) = pipe.read(&mut buffer).await {
            unread.extend_from_slice(&buffer[..read]);
            let whole = memchr::memrchr(b'\n', &unread).map_or(unread.len().saturating_sub(TAIL), |end| end + 1);
            show(unread.drain(..whole).as_slice());
            let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
            kept.extend_from_slice(&buffer[..read]);
            let surplus = kept.len().saturating_sub(bytes);
            kept.drain(..surplus);
        }
        show(&unread);
    });
    (reader, tail)
}
