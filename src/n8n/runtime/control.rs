//! A local endpoint for the nodes that a drill adds to a copy: it tells them the run and its fault, and lets two executions pass a node together.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

use crate::n8n::prepare::{ControlUrls, fault_path};

/// How long an execution waits at a node for the other one.
const BARRIER_WAIT: Duration = Duration::from_secs(3);
/// How often in a run it waits that long in vain, until the other is taken to wait for a lock.
const MAX_MISSES: usize = 2;
/// The most bytes of a request that are read.
const MAX_HEAD: u64 = 16 << 10;

/// The endpoint. It ends when it is dropped.
#[derive(Debug)]
pub(crate) struct Control {
    pub(crate) urls: ControlUrls,
    state: Arc<State>,
    _task: AbortOnDropHandle<()>,
}

#[derive(Debug, Default)]
struct State {
    run: Mutex<String>,
    /// The request that waits, with its path and the time of its arrival.
    parked: Mutex<Option<(String, Instant, TcpStream)>>,
    /// The node whose call has met a fault, until it has asked.
    faulted: Mutex<Option<String>>,
    deliveries: AtomicUsize,
    misses: AtomicUsize,
}

/// Counts an event as under way until it is dropped.
pub(crate) struct Delivery(Arc<State>);

impl Drop for Delivery {
    fn drop(&mut self) {
        self.0.deliveries.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Control {
    pub(crate) async fn start() -> std::io::Result<Self> {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
        let (port, state) = (listener.local_addr()?.port(), Arc::<State>::default());
        let shared = Arc::clone(&state);
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, Arc::clone(&shared)));
            }
        });
        Ok(Self {
            urls: ControlUrls { port },
            state,
            _task: AbortOnDropHandle::new(task),
        })
    }

    pub(crate) fn note_fault(&self, node: Option<&str>) {
        *self.state.faulted.lock().unwrap_or_else(PoisonError::into_inner) = node.map(fault_path);
    }

    pub(crate) fn begin(&self, run: &str) {
        self.note_fault(None);
        run.clone_into(&mut self.state.run.lock().unwrap_or_else(PoisonError::into_inner));
        self.state.misses.store(0, Ordering::Relaxed);
    }

    pub(crate) fn delivery(&self) -> Delivery {
        self.state.deliveries.fetch_add(1, Ordering::Relaxed);
        Delivery(Arc::clone(&self.state))
    }
}

async fn serve(mut stream: TcpStream, state: Arc<State>) {
    let mut lines = BufReader::new((&mut stream).take(MAX_HEAD)).lines();
    let first = lines.next_line().await.ok().flatten().unwrap_or_default();
    while lines
        .next_line()
        .await
        .is_ok_and(|line| line.is_some_and(|line| !line.is_empty()))
    {}
    let path = first.split(' ').nth(1).unwrap_or_default().to_owned();
    if path.starts_with("/fault/") {
        let own = state
            .faulted
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take_if(|faulted| *faulted == path);
        return respond(&stream, if own.is_some() { "fault" } else { "none" });
    }
    if !path.starts_with("/barrier/") {
        return respond(&stream, &state.run.lock().unwrap_or_else(PoisonError::into_inner));
    }
    let parked = || state.parked.lock().unwrap_or_else(PoisonError::into_inner);
    let arrived = Instant::now();
    {
        let mut parked = parked();
        // One that waits at another node has taken another branch, or is behind.
        if let Some((other_path, _, other)) = parked.take() {
            respond(&other, "");
            if other_path == path {
                return respond(&stream, "");
            }
        }
        *parked = Some((path, arrived, stream));
    }
    while parked().as_ref().is_some_and(|(_, since, _)| *since == arrived) {
        let is_late = arrived.elapsed() > BARRIER_WAIT;
        let misses = state.misses.fetch_add(usize::from(is_late), Ordering::Relaxed);
        let is_over = is_late || misses >= MAX_MISSES || state.deliveries.load(Ordering::Relaxed) < 2;
        if let Some((.., stream)) = parked().take_if(|(_, since, _)| is_over && *since == arrived) {
            respond(&stream, "");
        }
        sleep(Duration::from_millis(5)).await;
    }
}

/// Responds without yielding, so that nothing comes between the responses to two executions.
fn respond(stream: &TcpStream, body: &str) {
    let length = body.len();
    let text = format!(
        "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
    );
    // An error means that the execution was stopped.
    drop(socket2::SockRef::from(stream).send(text.as_bytes()));
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use http::Method;
    use tokio::time::timeout;

    use super::Control;
    use crate::n8n::runtime::api::Api;

    #[tokio::test]
    async fn a_barrier_holds_one_execution_until_the_other_comes_or_ends() {
        let control = Control::start().await.unwrap();
        let api = Api::new(String::new());
        let url = control.urls.barrier("a");
        let pass = || Box::pin(api.bytes(Method::GET, &url, None));
        let (_one, other) = (control.delivery(), control.delivery());
        let mut first = pass();
        assert!(timeout(Duration::from_millis(100), &mut first).await.is_err());
        assert!(pass().await.is_ok() && first.await.is_ok());
        let mut alone = pass();
        assert!(timeout(Duration::from_millis(100), &mut alone).await.is_err());
        drop(other);
        assert!(alone.await.is_ok());
        control.begin("17");
        assert_eq!(api.bytes(Method::GET, &control.urls.run(), None).await.unwrap(), "17");
    }
}
