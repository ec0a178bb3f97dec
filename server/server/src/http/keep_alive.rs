//! Idle timeout for HTTP keep-alive connections.
//!
//! Hyper has one timeout for the head of every request, which also runs while a connection is idle. [`HeadTimer`] extends it to
//! [`IDLE_TIME_MAX`] after the first request, so that load balancers and client pools close their idle connections first.
//!
//! **Invariants**
//! - I1  the timeout is extended only while at least [`FREE_CONNECTIONS_MIN`] more connections can be accepted.

use super::CONNECTIONS_MAX;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use hyper::rt::{Sleep, Timer};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;

/// Longer than the 60 s of common load balancers and the 90 s of Go's HTTP client.
pub(super) const IDLE_TIME_MAX: Duration = Duration::from_secs(120);
const FREE_CONNECTIONS_MIN: usize = CONNECTIONS_MAX / 2;
/// How often an idle connection checks I1.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Tells the client how long its connection may be idle.
pub(super) async fn announce(mut response: Response) -> Response {
    if response.status() != StatusCode::SWITCHING_PROTOCOLS
        && let Ok(value) = HeaderValue::try_from(format!("timeout={}", IDLE_TIME_MAX.as_secs()))
    {
        response.headers_mut().insert("keep-alive", value);
    }
    response
}

/// The timer of one connection. Hyper's HTTP/1 server starts it once for each request head, and for nothing else.
pub(super) struct HeadTimer {
    idle_time_max: Duration,
    /// A permit for each connection that can still be accepted.
    free_connections: Arc<Semaphore>,
    has_started: AtomicBool,
}

impl HeadTimer {
    pub(super) fn new(idle_time_max: Duration, free_connections: Arc<Semaphore>) -> Self {
        Self { idle_time_max, free_connections, has_started: AtomicBool::new(false) }
    }
}

impl Timer for HeadTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        self.sleep_until(tokio::time::Instant::now().into_std() + duration)
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        let is_reused = self.has_started.swap(true, Ordering::Relaxed);
        let free = Arc::clone(&self.free_connections);
        let idle_until = tokio::time::Instant::now() + self.idle_time_max;
        Box::pin(Timeout(Box::pin(async move {
            let mut at = tokio::time::Instant::from_std(deadline);
            loop {
                tokio::time::sleep_until(at).await;
                if !is_reused || at >= idle_until || free.available_permits() < FREE_CONNECTIONS_MIN {
                    return; // I1
                }
                at = idle_until.min(at + CHECK_EVERY);
            }
        })))
    }
}

struct Timeout(Pin<Box<dyn Future<Output = ()> + Send + Sync>>);

impl Future for Timeout {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().poll(cx)
    }
}

impl Sleep for Timeout {}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use hyper::service::service_fn;
    use hyper_util::rt::{TokioExecutor, TokioIo};
    use hyper_util::server::conn::auto::Builder;
    use tokio::io::{AsyncWriteExt, duplex};
    use tokio::time::timeout;

    const HEAD_TIME: Duration = Duration::from_millis(10);
    const HOUR: Duration = Duration::from_secs(3600);
    const REQUEST: &str = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";

    /// Whether the server closes a connection that has sent `sent` within `wait`.
    async fn is_closed(sent: &str, idle_time_max: Duration, free_connections: usize, wait: Duration) -> bool {
        let (mut client, server) = duplex(1000);
        client.write_all(sent.as_bytes()).await.unwrap();
        let timer = HeadTimer::new(idle_time_max, Arc::new(Semaphore::new(free_connections)));
        let mut builder = Builder::new(TokioExecutor::new()).http1_only();
        builder.http1().timer(timer).header_read_timeout(HEAD_TIME);
        let service = service_fn(|_| async { std::io::Result::Ok(Response::new(Body::empty())) });
        timeout(wait, builder.serve_connection(TokioIo::new(server), service)).await.is_ok()
    }

    #[tokio::test]
    async fn an_idle_connection_outlives_the_timeout_for_a_head() {
        assert!(!is_closed(REQUEST, HOUR, CONNECTIONS_MAX, 20 * HEAD_TIME).await);
    }

    #[tokio::test]
    async fn a_connection_is_closed_without_a_request_after_its_idle_time_and_when_connections_are_scarce() {
        let wait = Duration::from_secs(60);
        assert!(is_closed("GET / HT", HOUR, CONNECTIONS_MAX, wait).await);
        assert!(is_closed(REQUEST, 3 * HEAD_TIME, CONNECTIONS_MAX, wait).await);
        assert!(is_closed(REQUEST, HOUR, FREE_CONNECTIONS_MIN - 1, wait).await, "I1");
    }
}
