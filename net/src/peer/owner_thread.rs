//! The owner's thread, which reads low-traffic connections directly so that a frame wakes only one thread.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::runtime::Handle;

/// See [`crate::peer::PeerEndpoint::set_owner_thread`].
pub struct OwnerThread {
    pub(crate) thread: Handle,
    is_busy: Box<dyn Fn() -> bool + Send + Sync>,
    has_exited: Arc<AtomicBool>,
}

/// Sets the flag when the owner's runtime shuts down.
struct ExitGuard(Arc<AtomicBool>);

impl Drop for ExitGuard {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl OwnerThread {
    /// Takes the runtime of the owner's thread and a function that reports whether it is busy.
    pub fn new(thread: Handle, is_busy: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        let has_exited = Arc::new(AtomicBool::new(false));
        let guard = ExitGuard(Arc::clone(&has_exited));
        thread.spawn(async move {
            let _guard = guard;
            std::future::pending::<()>().await;
        });
        Self { thread, is_busy: Box::new(is_busy), has_exited }
    }

    pub(crate) fn is_available(&self) -> bool {
        !self.has_exited.load(Ordering::Relaxed) && !(self.is_busy)()
    }
}

impl fmt::Debug for OwnerThread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OwnerThread").field("has_time", &self.is_available()).finish_non_exhaustive()
    }
}
