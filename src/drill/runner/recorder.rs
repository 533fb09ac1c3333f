//! Follows the server's events, and enters them into the drill's record.

use std::sync::{Mutex, MutexGuard, PoisonError};

use http::Method;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use tokio::sync::watch;

use super::record::Record;
use crate::client::{ClientError, Decoder, SuiteClient};

/// What is asked of each event. The summary has the content, so little of the bodies is needed.
const VIEW: &str = "summary=true&body_bytes=512";

/// The drill's own record of all requests, because the server's journal may forget.
#[derive(Debug)]
pub(crate) struct Recorder {
    client: SuiteClient,
    record: Mutex<Record>,
    changed: watch::Sender<()>,
}

impl Recorder {
    /// Begins to record from now on. The returned stream must be passed to [`follow`](Self::follow).
    pub(crate) async fn open(client: &SuiteClient, is_shared: bool) -> Result<(Self, Incoming), ClientError> {
        let (_, newest) = client.json(Method::GET, "/_events?order=newest&limit=1", None).await?;
        let stream = client.stream(&format!("/_events/stream?{VIEW}")).await?;
        let record = Record::new(newest["next"].as_u64().unwrap_or_default(), is_shared);
        let recorder = Self {
            client: client.clone(),
            record: Mutex::new(record),
            changed: watch::Sender::default(),
        };
        Ok((recorder, stream))
    }

    /// Records events until the server ends the stream.
    pub(crate) async fn follow(&self, mut stream: Incoming) -> ClientError {
        let mut decoder = Decoder::default();
        let why = loop {
            let bytes = match stream.frame().await {
                Some(Ok(frame)) => frame.into_data().unwrap_or_default(),
                Some(Err(error)) => break error.to_string(),
                None => break "the server has stopped".to_owned(),
            };
            let Ok(events) = decoder.ingest(&bytes) else {
                break "an event without end".to_owned();
            };
            for event in events {
                self.lock().enter(&serde_json::from_str(&event).unwrap_or_default());
            }
            self.changed.send_replace(());
        };
        self.client.not_a_suite(format!("its events broke off: {why}"))
    }

    /// Asks for what the stream has not brought yet.
    pub(crate) async fn catch_up(&self) -> Result<(), ClientError> {
        loop {
            let path = format!("/_events?since={}&limit=1000&{VIEW}", self.lock().revision());
            let (_, page) = self.client.json(Method::GET, &path, None).await?;
            for event in page["events"].as_array().into_iter().flatten() {
                self.lock().enter(event);
            }
            if page["has_more"] != true {
                self.changed.send_replace(());
                return Ok(());
            }
        }
    }

    /// Leaves the calls from now on out of all counts, unless they show another run than this one.
    pub(crate) async fn set_aside(&self, run: Option<usize>) -> Result<(), ClientError> {
        self.catch_up().await?;
        self.lock().aside = Some(run);
        Ok(())
    }

    pub(crate) async fn count_again(&self) -> Result<(), ClientError> {
        self.catch_up().await?;
        self.lock().aside = None;
        Ok(())
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
