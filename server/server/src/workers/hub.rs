//! The requests that wait for a worker's poll or reply, and the workers that poll this node. Nothing is stored.
//!
//! **States**  A request is admitted → queued, once its body is read → taken by one worker → replied to.
//!
//! **Invariants**
//! - I1  a request goes to at most one worker. If that worker is lost, the request fails: it may have had its effect.
//! - I2  an account has at most [`REQUESTS_MAX`] requests, and leaves room for others.
//! - I3  webhooks, which any sender can call, have a budget of their own.

use super::RelayError;
use api::budget::TenantBudget;
use axum::http::StatusCode;
use axum::response::Response;
use bytes::Bytes;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

const REQUESTS_MAX: u64 = 256;
const WEBHOOKS_MAX: u64 = 128;
const POLL_TIME: Duration = Duration::from_secs(1);
/// After its last poll, a worker is listed for this long, and then keeps its requests until [`LOST_AFTER`].
const LISTED_FOR: Duration = Duration::from_secs(2);
const LOST_AFTER: Duration = Duration::from_secs(4);
/// A worker does not poll while it receives a request, which takes this rate at least.
const RECEIVED_BYTES_PER_MS: u64 = 4 << 10;
const WORKER_WAIT_MAX: Duration = Duration::from_secs(10);
const REPLY_WAIT_MAX: Duration = Duration::from_secs(300);
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct Hub {
    state: Mutex<State>,
    queued: Notify,
}

#[derive(Debug)]
struct State {
    expects_worker: bool,
    last_id: u64,
    workers: BTreeMap<String, Worker>,
    requests: BTreeMap<u64, Request>,
    admitted: TenantBudget<String>,
    webhooks: TenantBudget<String>,
}

/// The budget that a request counts against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pool {
    Api,
    Webhooks,
}

#[derive(Debug)]
struct Worker {
    start: String,
    runtimes: Value,
    seen: Instant,
}

/// A request as a worker receives it.
#[derive(Debug)]
pub(crate) struct Delivery {
    pub head: Value,
    pub body: Bytes,
}

#[derive(Debug)]
struct Request {
    account: String,
    /// The worker that must take it, or has taken it.
    worker: Option<String>,
    /// `None` once it is taken.
    delivery: Option<Delivery>,
    reply: oneshot::Sender<Response>,
}

/// An admitted request; dropping it withdraws the request.
pub(crate) struct Ticket<'a> {
    pub id: u64,
    hub: &'a Hub,
    pool: Pool,
    account: String,
}

impl Hub {
    /// Request IDs start at the time in microseconds, so that a reply from before a restart matches no request.
    pub(crate) fn new(expects_worker: bool, wall_ms: u64) -> Self {
        let workers = BTreeMap::new();
        let requests = BTreeMap::new();
        let admitted = TenantBudget::new(REQUESTS_MAX);
        let webhooks = TenantBudget::new(WEBHOOKS_MAX);
        let state = State { expects_worker, last_id: wall_ms * 1000, workers, requests, admitted, webhooks };
        Self { state: Mutex::new(state), queued: Notify::new() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn admit(&self, pool: Pool, account: &str) -> Result<Ticket<'_>, RelayError> {
        let mut state = self.state();
        let account = account.to_owned();
        if !state.expects_worker {
            let reason = "Meridian has no functions, packages, connectors, tables or SQL without a worker: start the server \
                          with --worker, or run meridian-worker";
            return Err((StatusCode::NOT_IMPLEMENTED, reason.to_owned()));
        }
        if !state.budget(pool).try_take(&account, 1) {
            let holder = if pool == Pool::Api { account.as_str() } else { "the webhook's tenant" };
            let reason = format!("{holder} has too many requests that wait for a worker: wait for their responses");
            return Err((StatusCode::TOO_MANY_REQUESTS, reason)); // I2
        }
        state.last_id += 1;
        Ok(Ticket { id: state.last_id, hub: self, pool, account })
    }

    /// Waits for a request that this worker may serve.
    pub(crate) async fn poll(&self, id: &str, start: String, runtimes: Value) -> Option<Delivery> {
        let until = Instant::now() + POLL_TIME;
        self.state().register(id, Worker { start, runtimes, seen: Instant::now() });
        loop {
            let queued = self.queued.notified();
            let delivery = self.state().take(id);
            if delivery.is_some() || until <= Instant::now() {
                return delivery;
            }
            // The next round notices a timeout.
            let _ = timeout_at(until, queued).await;
        }
    }

    /// The workers that are polling, as JSON.
    pub(crate) fn workers(&self) -> Value {
        let state = self.state();
        let listed = state.workers.iter().filter(|(_, worker)| worker.seen.elapsed() < LISTED_FOR);
        listed.map(|(id, worker)| json!({ "id": id, "runtimes": worker.runtimes })).collect()
    }

    pub(crate) fn in_progress(&self) -> usize {
        self.state().requests.len()
    }

    /// The IDs of the requests that a worker has taken and whose clients still wait, separated by commas.
    pub(crate) fn taken_by(&self, worker: &str) -> String {
        let state = self.state();
        let taken = state.requests.iter().filter(|(_, request)| request.delivery.is_none() && request.is_for(worker));
        taken.map(|(id, _)| id.to_string()).collect::<Vec<_>>().join(",")
    }

    /// A request's account and the channel for its response; `None` if its client no longer waits.
    pub(crate) fn begin_reply(&self, id: u64) -> Option<(String, oneshot::Sender<Response>)> {
        self.state().requests.remove(&id).map(|request| (request.account, request.reply))
    }
}

impl State {
    fn budget(&mut self, pool: Pool) -> &mut TenantBudget<String> {
        if pool == Pool::Api { &mut self.admitted } else { &mut self.webhooks } // I3
    }

    fn register(&mut self, id: &str, worker: Worker) {
        self.expects_worker = true;
        self.workers.retain(|_, known| known.seen.elapsed() < LOST_AFTER);
        if self.workers.get(id).is_none_or(|known| known.start != worker.start) {
            self.requests.retain(|_, request| request.delivery.is_some() || request.worker.as_deref() != Some(id)); // I1
        }
        self.workers.insert(id.to_owned(), worker);
    }

    fn take(&mut self, id: &str) -> Option<Delivery> {
        let worker = self.workers.get_mut(id)?;
        worker.seen = Instant::now();
        let mut eligible = self.requests.values_mut().filter(|request| request.is_for(id));
        let (delivery, request) = eligible.find_map(|request| Some((request.delivery.take()?, request)))?; // I1
        request.worker = Some(id.to_owned());
        worker.seen += Duration::from_millis(delivery.body.len() as u64 / RECEIVED_BYTES_PER_MS);
        Some(delivery)
    }

    /// Fails if a request that has waited for this long has no worker.
    fn check(&self, id: u64, waited: Duration) -> Result<(), RelayError> {
        let Some(request) = self.requests.get(&id) else { return Ok(()) };
        if self.workers.iter().any(|(id, worker)| request.is_for(id) && worker.seen.elapsed() < LOST_AFTER) {
            return Ok(());
        }
        let reason = match &request.worker {
            _ if request.delivery.is_none() => return Err(worker_lost()),
            Some(worker) if waited >= LISTED_FOR => format!("worker {worker} does not poll this node: check its log"),
            None if waited >= WORKER_WAIT_MAX => {
                "no worker has polled this node for 10 s: check the log of meridian-worker, and try again".to_owned()
            }
            _ => return Ok(()),
        };
        Err((StatusCode::SERVICE_UNAVAILABLE, reason))
    }
}

impl Request {
    fn is_for(&self, worker: &str) -> bool {
        self.worker.as_ref().is_none_or(|wanted| wanted == worker)
    }
}

pub(crate) fn worker_lost() -> RelayError {
    let reason = "the worker stopped before it responded, so the outcome is unknown: check it, and try again";
    (StatusCode::SERVICE_UNAVAILABLE, reason.to_owned())
}

impl Ticket<'_> {
    /// Queues the request for one worker or any, and waits for the response.
    pub(crate) async fn relay(self, worker: Option<String>, delivery: Delivery) -> Result<Response, RelayError> {
        let (reply, mut response) = oneshot::channel();
        let since = Instant::now();
        let request = Request { account: self.account.clone(), worker, delivery: Some(delivery), reply };
        self.hub.state().requests.insert(self.id, request);
        self.hub.queued.notify_waiters();
        while since.elapsed() < REPLY_WAIT_MAX {
            if let Ok(response) = timeout(CHECK_INTERVAL, &mut response).await {
                return response.map_err(|_| worker_lost());
            }
            self.hub.state().check(self.id, since.elapsed())?;
        }
        Err((
            StatusCode::GATEWAY_TIMEOUT,
            "the worker did not respond within 5 minutes; the outcome is unknown".to_owned(),
        ))
    }
}

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        let mut state = self.hub.state();
        state.requests.remove(&self.id);
        state.budget(self.pool).release(&self.account, 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The status of a request, and the whole seconds that it took.
    async fn request(hub: &Hub, worker: Option<&str>) -> (u16, u64) {
        let ticket = hub.admit(Pool::Api, "acme").unwrap();
        let since = Instant::now();
        let delivery = Delivery { head: ticket.id.into(), body: Bytes::new() };
        let outcome = ticket.relay(worker.map(str::to_owned), delivery).await;
        (outcome.map_or_else(|(status, _)| status, |response| response.status()).as_u16(), since.elapsed().as_secs())
    }

    async fn poll(hub: &Hub, worker: &str, start: &str) -> Option<u64> {
        hub.poll(worker, start.to_owned(), json!(["wasm"])).await?.head.as_u64()
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_waits_only_where_a_worker_is_expected() {
        let hub = Hub::new(false, 0);
        assert_eq!(hub.admit(Pool::Api, "acme").err().unwrap().0, 501);
        assert_eq!(poll(&hub, "a", "").await, None);
        assert_eq!(hub.workers(), json!([{ "id": "a", "runtimes": ["wasm"] }]));
        assert_eq!([request(&hub, None).await, request(&hub, Some("a")).await], [(503, 10), (503, 2)]);
        assert_eq!((hub.workers(), poll(&hub, "a", "").await), (json!([]), None));
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_for_a_peer_goes_to_that_worker_once() {
        let hub = Hub::new(true, 0);
        let workers = async {
            assert_eq!(poll(&hub, "a", "").await, None);
            let id = poll(&hub, "b", "").await.unwrap();
            for _ in 0..20 {
                assert_eq!(poll(&hub, "b", "").await, None);
            }
            assert_eq!([hub.taken_by("a"), hub.taken_by("b")], [String::new(), id.to_string()]);
            hub.begin_reply(id).unwrap().1.send(Response::default()).unwrap();
        };
        assert_eq!(tokio::join!(request(&hub, Some("b")), workers).0, (200, 21));
    }

    #[tokio::test(start_paused = true)]
    async fn i1_a_request_fails_when_its_worker_stops_or_restarts() {
        let hub = Hub::new(true, 0);
        assert_eq!(tokio::join!(request(&hub, None), poll(&hub, "a", "1")), ((503, 4), Some(1)));
        let restart = async { [poll(&hub, "a", "1").await, poll(&hub, "a", "2").await] };
        assert_eq!(tokio::join!(request(&hub, None), restart), ((503, 0), [Some(2), None]));
    }

    #[test]
    fn i3_webhooks_take_nothing_from_the_api() {
        let hub = Hub::new(true, 0);
        let fill = |pool| std::iter::from_fn(|| hub.admit(pool, "acme").ok()).collect::<Vec<_>>();
        assert_eq!([Pool::Webhooks, Pool::Api].map(fill).map(|held| held.len() as u64), [WEBHOOKS_MAX, REQUESTS_MAX]);
    }

    #[test]
    fn i2_a_tenant_at_its_limit_leaves_room_for_others() {
        let hub = Hub::new(true, 0);
        let held: Vec<_> = std::iter::from_fn(|| hub.admit(Pool::Api, "acme").ok()).collect();
        assert!(held.len() as u64 == REQUESTS_MAX && hub.admit(Pool::Api, "calm").is_ok());
        drop(held);
        assert!(hub.admit(Pool::Api, "acme").is_ok());
    }
}
