//! Keeps work that turns out to be slow, and the waits behind it, from stopping the runtime's other tasks.
//!
//! Handing a worker's tasks to another thread costs more than a usual request, so that happens only after [`PATIENCE`].

use std::time::Duration;

use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::runtime::{Handle, RuntimeFlavor};

/// How long a task may keep the other tasks of its worker waiting.
pub(crate) const PATIENCE: Duration = Duration::from_millis(20);
/// The time for another thread to pick up a worker's tasks.
const HAND_OVER_TIME: Duration = Duration::from_millis(1);

/// Runs slow work on this thread, while another thread runs the worker's tasks. A runtime with a single thread has to wait.
pub(crate) fn run<R>(work: impl FnOnce() -> R) -> R {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// Offers the worker's tasks to another thread, in the middle of slow work. A thread that picks them up keeps them; if none is quick
/// enough, they come back. So call it again after each [`PATIENCE`].
pub(crate) fn offer_worker() {
    run(|| std::thread::park_timeout(HAND_OVER_TIME));
}

/// Locks a mutex that slow work may hold.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.try_lock_for(PATIENCE).unwrap_or_else(|| run(|| mutex.lock()))
}

/// Does what [`lock`] does, for reading.
pub(crate) fn read<T>(lock: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    lock.try_read_for(PATIENCE).unwrap_or_else(|| run(|| lock.read()))
}

/// Does what [`lock`] does, for writing.
pub(crate) fn write<T>(lock: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    lock.try_write_for(PATIENCE).unwrap_or_else(|| run(|| lock.write()))
}
