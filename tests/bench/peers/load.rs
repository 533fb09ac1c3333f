//! Clients that keep a server busy: each sends its next request when the last one was answered.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

const HTTP_CONNECTIONS: u64 = 32;
const SMTP_SESSIONS: u64 = 50;

/// What the clients send.
#[derive(Clone, Copy)]
pub(crate) enum Load {
    /// HTTP requests, made from a number that no other request has.
    Http(fn(u64) -> String),
    /// Mails of 10 KB, many in each session.
    Mail,
}

/// How long the clients go on.
#[derive(Clone, Copy)]
pub(crate) enum Until {
    Elapsed(Duration),
    /// Until so many requests were answered.
    Answered(u64),
}

/// What the clients saw.
pub(crate) struct Answered {
    pub(crate) count: u64,
    pub(crate) time: Duration,
    /// How long half of the answers took at most.
    pub(crate) median: Duration,
}

/// Sends for a while.
pub(crate) async fn send(load: Load, to: SocketAddr, until: Until) -> io::Result<Answered> {
    static NUMBER: AtomicU64 = AtomicU64::new(0);
    let (begun, started) = (Instant::now(), Arc::new(AtomicU64::new(0)));
    let connections = match load {
        Load::Http(_) => HTTP_CONNECTIONS,
        Load::Mail => SMTP_SESSIONS,
    };
    let clients: Vec<_> = (0..connections)
        .map(|_| {
            let started = Arc::clone(&started);
            let goes_on = move || match until {
                Until::Elapsed(duration) => begun.elapsed() < duration,
                Until::Answered(count) => started.fetch_add(1, Ordering::Relaxed) < count,
            };
            tokio::spawn(async move {
                let (mut client, mut times) = (Client::connect(to).await?, Vec::new());
                if let Load::Mail = load {
                    client.reply("220").await?;
                    client.command("HELO client.test\r\n", "250").await?;
                }
                while goes_on() {
                    let sent = Instant::now();
                    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
                    match load {
                        Load::Http(request) => client.http(&request(number)).await?,
                        Load::Mail => client.mail(number).await?,
                    }
                    times.push(sent.elapsed());
                }
                io::Result::Ok(times)
            })
        })
        .collect();
    let mut times = Vec::new();
    for client in clients {
        times.extend(client.await??);
    }
    let time = begun.elapsed();
    times.sort_unstable();
    Ok(Answered {
        count: times.len() as u64,
        time,
        median: times.get(times.len() / 2).copied().unwrap_or_default(),
    })
}

/// Sends one HTTP request, and returns the body of its answer.
pub(crate) async fn call(to: SocketAddr, request: &str) -> io::Result<String> {
    let mut client = Client::connect(to).await?;
    client.http(request).await?;
    let answer = String::from_utf8_lossy(&client.answer);
    Ok(answer.split_once("\r\n\r\n").unwrap_or_default().1.to_owned())
}

/// Returns the median of some figures.
pub(crate) fn median(figures: impl IntoIterator<Item = f64>) -> f64 {
    let mut sorted: Vec<f64> = figures.into_iter().collect();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied().unwrap_or(f64::NAN)
}

/// One connection.
struct Client {
    stream: TcpStream,
    answer: Vec<u8>,
}

impl Client {
    async fn connect(to: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(to).await?;
        stream.set_nodelay(true)?;
        Ok(Self {
            stream,
            answer: Vec::new(),
        })
    }

    async fn http(&mut self, request: &str) -> io::Result<()> {
        self.stream.write_all(request.as_bytes()).await?;
        self.answer.clear();
        loop {
            self.read().await?;
            let Some(head) = self.answer.windows(4).position(|w| w == b"\r\n\r\n") else {
                continue;
            };
            let text = String::from_utf8_lossy(&self.answer[..head]).to_ascii_lowercase();
            let length = text.split("content-length: ").nth(1);
            let length: Option<usize> = length.and_then(|rest| rest.lines().next()?.parse().ok());
            let is_whole = match length {
                Some(length) => self.answer.len() >= head + 4 + length,
                None => !text.contains("chunked") || self.answer.ends_with(b"\r\n0\r\n\r\n"),
            };
            if is_whole {
                return accept(text.starts_with("http/1.1 2"), &text);
            }
        }
    }

    async fn mail(&mut self, number: u64) -> io::Result<()> {
        self.command("MAIL FROM:<a@example.com>\r\n", "250").await?;
        self.command("RCPT TO:<b@example.com>\r\n", "250").await?;
        self.command("DATA\r\n", "354").await?;
        let line = format!("{}\r\n", "x".repeat(78));
        let mail = format!(
            "Message-ID: <{number}@client.test>\r\nSubject: {number}\r\n\r\n{}.\r\n",
            line.repeat(10_000 / line.len())
        );
        self.command(&mail, "250").await
    }

    async fn command(&mut self, text: &str, reply: &str) -> io::Result<()> {
        self.stream.write_all(text.as_bytes()).await?;
        self.reply(reply).await
    }

    async fn reply(&mut self, code: &str) -> io::Result<()> {
        self.answer.clear();
        while !self.answer.ends_with(b"\r\n") {
            self.read().await?;
        }
        let text = String::from_utf8_lossy(&self.answer);
        accept(text.starts_with(code), &text)
    }

    async fn read(&mut self) -> io::Result<()> {
        match self.stream.read_buf(&mut self.answer).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }
}

fn accept(is_good: bool, answer: &str) -> io::Result<()> {
    match is_good {
        true => Ok(()),
        false => Err(io::Error::other(format!("an answer that nobody wanted: {answer}"))),
    }
}

/// Returns a charge with a key of its own.
pub(crate) fn charge(number: u64) -> String {
    let form = format!("amount=1099&currency=usd&source=tok_visa&metadata[order]={number}");
    let key = format!("authorization: Bearer sk_test_1\r\nidempotency-key: order-{number}\r\n");
    post("/v1/charges", &key, "application/x-www-form-urlencoded", &form)
}

/// Returns a delivery to a webhook target.
pub(crate) fn webhook(number: u64) -> String {
    post(
        "/hooks/a",
        "",
        "application/json",
        &format!(r#"{{"id": {number}, "type": "order.paid"}}"#),
    )
}

/// Returns a request for a relay.
pub(crate) fn relayed(number: u64) -> String {
    post("/things", "", "application/json", &format!(r#"{{"id": {number}}}"#))
}

/// Returns a POST request.
pub(crate) fn post(path: &str, headers: &str, media_type: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "POST {path} HTTP/1.1\r\nhost: localhost\r\n{headers}content-type: {media_type}\r\ncontent-length: {length}\r\n\r\n{body}"
    )
}
