//! The servers that are measured, each a process of its own.

use std::io::{self, BufRead as _, BufReader};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use axum::response::IntoResponse as _;
use hyper_util::rt::TokioIo;
use tower::ServiceExt as _;

/// The variable that makes this program the bare server. Its value is the body of every answer.
pub(crate) const BARE: &str = "ACKDROP_BENCH_BARE";

/// Returns the command that starts the suite. The variable `BENCH_PROGRAM` names another build of it, to compare two.
pub(crate) fn ackdrop() -> Command {
    let built = || env!("CARGO_BIN_EXE_ackdrop").into();
    Command::new(std::env::var_os("BENCH_PROGRAM").unwrap_or_else(built))
}

/// A running server. Dropping it ends it.
pub(crate) struct Server {
    pub(crate) name: &'static str,
    pub(crate) address: SocketAddr,
    child: Child,
}

impl Server {
    /// Starts a program that prints its address, such as `http://127.0.0.1:41234`, in its first lines.
    pub(crate) fn that_prints_its_address(name: &'static str, command: &mut Command) -> io::Result<Self> {
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let output = child.stdout.take().ok_or_else(|| io::Error::other("no output"))?;
        for line in BufReader::new(output).lines() {
            if let Some(address) = line?.rsplit("//").next().and_then(|text| text.trim().parse().ok()) {
                return Ok(Self { name, address, child });
            }
        }
        Err(io::Error::other(format!("{name} did not start")))
    }

    /// Starts a program that takes its port, if it is installed.
    #[expect(clippy::disallowed_methods, reason = "a peer tells in no other way that it is ready")]
    pub(crate) fn on_port(name: &'static str, command: impl FnOnce(u16) -> Command) -> Option<Self> {
        let address = free_address().ok()?;
        let mut command = command(address.port());
        let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()?;
        let mut server = Self { name, address, child };
        let begun = Instant::now();
        while std::net::TcpStream::connect(address).is_err() {
            if begun.elapsed() > Duration::from_secs(10) || server.child.try_wait().ok()?.is_some() {
                return None;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Some(server)
    }

    /// Returns the CPU time that the process has used, its kernel time included.
    pub(crate) fn cpu(&self) -> io::Result<Duration> {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.child.id()))?;
        // The name of the program, in parentheses, may contain spaces.
        let fields: Vec<_> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
        let ticks = |index: usize| fields.get(index).and_then(|text| text.parse().ok()).unwrap_or(0);
        // Linux counts a hundred ticks in each second.
        Ok(Duration::from_millis(10 * (ticks(11) + ticks(12))))
    }

    /// Returns a figure of `/proc/PID/status` in MiB: `VmRSS` is the resident memory, `VmHWM` its peak, `RssAnon` the part that is no file's.
    pub(crate) fn memory(&self, name: &str) -> io::Result<f64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id()))?;
        let line = status
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        let kib = line.and_then(|text| text.trim().trim_end_matches(" kB").parse::<f64>().ok());
        kib.map(|kib| kib / 1024.0)
            .ok_or_else(|| io::Error::other(format!("no {name}")))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns a loopback address that is free now.
pub(crate) fn free_address() -> io::Result<SocketAddr> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()
}

/// Serves one route with axum and nothing else.
pub(crate) async fn serve_bare(answer: String) -> io::Result<()> {
    let answer = bytes::Bytes::from(answer);
    let app = axum::Router::new().fallback(move || {
        let answer = answer.clone();
        async move { ([("content-type", "application/json")], answer).into_response() }
    });
    let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    {
        use std::io::Write as _;
        writeln!(io::stdout(), "http://{}", listener.local_addr()?)?;
    }
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let app = app.clone();
        let service = hyper::service::service_fn(move |request: http::Request<hyper::body::Incoming>| {
            app.clone().oneshot(request.map(axum::body::Body::new))
        });
        tokio::spawn(async move {
            // A client that leaves is no error here.
            let _ = hyper::server::conn::http1::Builder::new()
                .serve_connection(TokioIo::new(stream), service)
                .await;
        });
    }
}
