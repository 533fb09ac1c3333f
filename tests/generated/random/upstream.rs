//! The services behind the relays. They count how often each request reached them.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The number of arrivals of each request, by the mark that its client gave it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Upstream(Arc<Mutex<BTreeMap<String, u64>>>);

impl Upstream {
    /// Removes and returns the arrivals of one scope.
    pub(crate) fn take(&self, scope: &str) -> BTreeMap<String, u64> {
        let mut arrived = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let begin = format!("{scope}-");
        let (mine, others) = std::mem::take(&mut *arrived)
            .into_iter()
            .partition(|(mark, _)| mark.starts_with(&begin));
        *arrived = others;
        mine
    }

    /// Returns the arrivals of one scope.
    pub(crate) fn arrived(&self, scope: &str) -> BTreeMap<String, u64> {
        let arrived = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let begin = format!("{scope}-");
        let mine = arrived.iter().filter(|(mark, _)| mark.starts_with(&begin));
        mine.map(|(mark, count)| (mark.clone(), *count)).collect()
    }

    fn note(&self, mark: &str) {
        *self
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(mark.to_owned())
            .or_default() += 1;
    }

    /// Starts an HTTP service. A header of each request tells it how to answer.
    pub(crate) async fn serve_http(&self) -> io::Result<SocketAddr> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let upstream = self.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let upstream = upstream.clone();
                tokio::spawn(async move { upstream.http(BufReader::new(stream)).await });
            }
        });
        Ok(address)
    }

    /// Starts a mail server.
    pub(crate) async fn serve_smtp(&self) -> io::Result<SocketAddr> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let upstream = self.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let upstream = upstream.clone();
                tokio::spawn(async move { upstream.smtp(BufReader::new(stream)).await });
            }
        });
        Ok(address)
    }

    async fn http(&self, mut stream: BufReader<TcpStream>) -> io::Result<()> {
        loop {
            let mut headers = BTreeMap::new();
            loop {
                let mut line = String::new();
                if stream.read_line(&mut line).await? == 0 {
                    return Ok(());
                }
                if line.trim().is_empty() {
                    break;
                }
                if let Some((name, value)) = line.trim().split_once(": ") {
                    headers.insert(name.to_ascii_lowercase(), value.to_owned());
                }
            }
            if headers.get("x-answer").is_some_and(|answer| answer == "413") {
                self.note(headers.get("x-mark").map_or("", String::as_str));
                stream
                    .write_all(b"HTTP/1.1 413 Said\r\nconnection: close\r\ncontent-length: 4\r\n\r\nsaid")
                    .await?;
                return Ok(());
            }
            let length = headers.get("content-length").and_then(|length| length.parse().ok());
            stream.read_exact(&mut vec![0; length.unwrap_or(0)]).await?;
            let header = |name: &str| headers.get(name).map_or("", String::as_str);
            self.note(header("x-mark"));
            let (status, more) = match header("x-answer") {
                "close" => return Ok(()),
                "replay" => ("200", "idempotent-replayed: true\r\n"),
                status => (status, ""),
            };
            let answer = format!("HTTP/1.1 {status} Said\r\n{more}content-length: 4\r\n\r\nsaid");
            stream.write_all(answer.as_bytes()).await?;
        }
    }

    async fn smtp(&self, mut stream: BufReader<TcpStream>) -> io::Result<()> {
        stream.write_all(b"220 upstream\r\n").await?;
        let (mut mark, mut recipients) = (String::new(), 0);
        loop {
            let mut line = String::new();
            if stream.read_line(&mut line).await? == 0 {
                return Ok(());
            }
            let reply = match line.get(..4).unwrap_or_default() {
                "EHLO" => "250-upstream\r\n250 AUTH PLAIN",
                "AUTH" => "235 Ok",
                "MAIL" => {
                    recipients = 0;
                    mark = line.split(['<', '@']).nth(1).unwrap_or_default().to_owned();
                    "250 Ok"
                }
                "RCPT" if !line.contains('>') => "501 No such recipient",
                "RCPT" => {
                    recipients += 1;
                    "250 Ok"
                }
                "DATA" if recipients == 0 => "554 No valid recipients",
                "DATA" => {
                    stream.write_all(b"354 Go on\r\n").await?;
                    let mut line = String::new();
                    while line != ".\r\n" {
                        line.clear();
                        if stream.read_line(&mut line).await? == 0 {
                            return Ok(());
                        }
                    }
                    self.note(&mark);
                    "250 Ok: the upstream has it"
                }
                _ => "250 Ok",
            };
            stream.write_all(format!("{reply}\r\n").as_bytes()).await?;
        }
    }
}
