//! A client connection, plain or TLS, that sends raw bytes and sees exactly how the connection ends.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, pem::PemObject};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto::ring};

use super::{Answer, within};

pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send {
    fn tcp(&self) -> &TcpStream;
}

impl Duplex for TcpStream {
    fn tcp(&self) -> &TcpStream {
        self
    }
}

impl Duplex for TlsStream<TcpStream> {
    fn tcp(&self) -> &TcpStream {
        self.get_ref().0
    }
}

impl Duplex for TlsStream<Pin<Box<dyn Duplex>>> {
    fn tcp(&self) -> &TcpStream {
        self.get_ref().0.tcp()
    }
}

/// How a client closes its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Leave {
    /// With a FIN, and it reads no more.
    Fin,
    /// With an RST.
    Rst,
}

impl Leave {
    pub(crate) const BOTH: [Self; 2] = [Self::Fin, Self::Rst];
}

/// How the server ended a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// With a FIN, and with `close_notify` before it on TLS.
    Orderly,
    /// With a FIN, but without the `close_notify` that TLS requires.
    Truncated,
    /// With an RST.
    Reset,
}

pub(crate) struct Conn {
    pub(crate) stream: Pin<Box<dyn Duplex>>,
}

impl Conn {
    pub(crate) fn of(stream: TcpStream) -> Self {
        Self {
            stream: Box::pin(stream),
        }
    }

    pub(crate) async fn plain(addr: SocketAddr) -> Self {
        let stream = TcpStream::connect(addr).await.unwrap();
        // Bytes must leave at once: a reset discards those that are still in our own send buffer.
        stream.set_nodelay(true).unwrap();
        Self::of(stream)
    }

    pub(crate) async fn tls(addr: SocketAddr, ca: &str, name: &str) -> Self {
        Self::plain(addr).await.secure(ca, name).await
    }

    /// Starts TLS on this connection.
    pub(crate) async fn secure(self, ca: &str, name: &str) -> Self {
        self.try_secure(ca, name).await.unwrap()
    }

    /// Starts TLS on this connection. Fails if the handshake fails.
    pub(crate) async fn try_secure(self, ca: &str, name: &str) -> io::Result<Self> {
        let name = ServerName::try_from(name.to_owned()).unwrap();
        let handshake = connector(ca).connect(name, self.stream);
        let tls = within("the handshake", handshake).await?;
        Ok(Self { stream: Box::pin(tls) })
    }

    /// Returns the stream, for use with a client library.
    pub(crate) fn into_stream(self) -> impl AsyncRead + AsyncWrite + Send + Unpin + use<> {
        self.stream
    }

    pub(crate) async fn send(&mut self, bytes: &[u8]) {
        self.stream.write_all(bytes).await.unwrap();
        self.stream.flush().await.unwrap();
    }

    /// Sends bytes. Fails if the server has closed the connection.
    pub(crate) async fn send_lossy(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.stream.write_all(bytes).await?;
        self.stream.flush().await
    }

    /// Sends a byte, and returns whether it came back before the connection ended.
    pub(crate) async fn echoes(&mut self, byte: u8) -> bool {
        self.send_lossy(&[byte]).await.is_ok() && within("the echo", self.stream.read_u8()).await.ok() == Some(byte)
    }

    /// Reads exactly `n` bytes.
    pub(crate) async fn read_exact(&mut self, n: usize) -> Vec<u8> {
        let mut bytes = vec![0; n];
        within("some bytes", self.stream.read_exact(&mut bytes)).await.unwrap();
        bytes
    }

    /// Reads one line of SMTP or HTTP, without its CRLF.
    pub(crate) async fn line(&mut self) -> String {
        let mut line = Vec::new();
        while !line.ends_with(b"\r\n") {
            line.extend(self.read_exact(1).await);
        }
        String::from_utf8_lossy(&line).trim_end().to_owned()
    }

    /// Reads one HTTP answer with a content-length.
    pub(crate) async fn answer(&mut self) -> Answer {
        let mut answer = self.answer_head().await;
        self.read_body(&mut answer).await;
        answer
    }

    /// Reads one HTTP answer with a content-length, or returns `None` if the connection ends first.
    pub(crate) async fn try_answer(&mut self) -> Option<Answer> {
        let mut answer = self.try_head().await?;
        self.read_body(&mut answer).await;
        Some(answer)
    }

    /// Reads the head of one HTTP answer, or returns `None` if the connection ends first.
    pub(crate) async fn try_head(&mut self) -> Option<Answer> {
        let mut first = [0];
        within("an answer or an end", self.stream.read_exact(&mut first))
            .await
            .ok()?;
        Some(self.head_from(first.to_vec()).await)
    }

    /// Reads the head of one HTTP answer, and nothing after it.
    pub(crate) async fn answer_head(&mut self) -> Answer {
        self.head_from(Vec::new()).await
    }

    async fn head_from(&mut self, mut head: Vec<u8>) -> Answer {
        while !head.ends_with(b"\r\n\r\n") {
            head.extend(self.read_exact(1).await);
        }
        Answer::parse(&head)
    }

    async fn read_body(&mut self, answer: &mut Answer) {
        let length = answer.header("content-length").map_or(0, |n| n.parse().unwrap());
        answer.body = self.read_exact(length).await;
    }

    /// Reads until the connection ends. Returns the bytes and how it ended.
    pub(crate) async fn rest(&mut self) -> (Vec<u8>, End) {
        let mut bytes = Vec::new();
        let mut chunk = [0; 64 * 1024];
        loop {
            match within("the end of the connection", self.stream.read(&mut chunk)).await {
                Ok(0) => return (bytes, End::Orderly),
                Ok(n) => bytes.extend_from_slice(&chunk[..n]),
                Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => return (bytes, End::Truncated),
                Err(e) if e.kind() == io::ErrorKind::ConnectionReset => return (bytes, End::Reset),
                Err(e) => panic!("an unexpected end: {e}"),
            }
        }
    }

    /// Returns whether the server neither sends nor closes anything for this time.
    pub(crate) async fn is_silent(&mut self, time: Duration) -> bool {
        let mut byte = [0];
        tokio::time::timeout(time, self.stream.read(&mut byte)).await.is_err()
    }

    /// Closes the connection.
    pub(crate) async fn leave(mut self, how: Leave) {
        match how {
            // With unread bytes, a plain close would send an RST and no FIN.
            Leave::Fin => self.half_close().await,
            Leave::Rst => SockRef::from(self.stream.tcp())
                .set_linger(Some(Duration::ZERO))
                .unwrap(),
        }
    }

    /// Sets a small receive buffer. Otherwise the kernel grows it as it likes.
    pub(crate) fn shrink_receive_buffer(&self) {
        SockRef::from(self.stream.tcp())
            .set_recv_buffer_size(256 << 10)
            .unwrap();
    }

    /// Sends one byte of urgent (out-of-band) data.
    pub(crate) fn send_urgent(&self) {
        SockRef::from(self.stream.tcp()).send_out_of_band(b"!").unwrap();
    }

    /// Sends a FIN, on TLS after `close_notify`. Reading stays possible.
    pub(crate) async fn half_close(&mut self) {
        self.stream.shutdown().await.unwrap();
    }
}

/// Makes a TLS connector that trusts only the suite's CA.
fn connector(ca: &str) -> TlsConnector {
    let mut roots = RootCertStore::empty();
    roots
        .add(CertificateDer::from_pem_slice(ca.as_bytes()).unwrap())
        .unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    TlsConnector::from(Arc::new(config))
}
