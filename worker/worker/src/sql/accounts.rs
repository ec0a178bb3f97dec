//! The queries of this worker, and the limits on them. A query counts for its role until its tenant is known.

use base::{NamespaceName, TenantName};
use client::admin::value::{Kind, read};
use client::task::lock;
use lake::sql::{Error, sql_state};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// The default for a tenant, and the limit for a role.
const QUERIES_MAX: usize = 8;
const PROCESSES_MAX: usize = 128;
const QUEUE_TIME_MAX: Duration = Duration::from_secs(20);
/// With the time in two queues, less than a node waits.
const SECONDS_MAX: u64 = 240;

#[derive(Clone, Copy, clap::Args)]
#[group(skip)]
pub(crate) struct Settings {
    /// Memory of a tenant's SQL queries together, unless the tenant has its own limit
    #[arg(long, value_name = "SIZE", value_parser = size, default_value = "1G")]
    sql_memory: u64,
    /// Time limit of an SQL query, up to 240, unless the tenant has its own limit
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    sql_timeout: u64,
}

fn size(text: &str) -> Result<u64, String> {
    read(Kind::Bytes, text, 0)?.as_u64().ok_or_else(|| "use a size such as 4G".to_owned())
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct TenantLimits {
    memory_bytes: Option<u64>,
    seconds: Option<u64>,
    queries: Option<usize>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Stats {
    pub(super) outcomes: BTreeMap<String, u64>,
    pub(super) seconds: f64,
    pub(super) cpu_seconds: f64,
    pub(super) running: u64,
    pub(super) memory_bytes: u64,
    #[serde(default)]
    pub(super) tenant_created_ms: u64,
}

#[derive(Clone, PartialEq, Eq)]
enum Account {
    Role(String),
    Tenant(TenantName),
}

struct Running {
    account: Account,
    /// Known while the query still waits for its tenant's account.
    namespace: Option<NamespaceName>,
    limits: TenantLimits,
    started: Instant,
    memory_bytes: u64,
    cpu: Duration,
    outcome: &'static str,
}

impl Running {
    fn tenant(&self) -> String {
        self.namespace.as_ref().map(|namespace| namespace.tenant().to_string()).unwrap_or_default()
    }
}

#[derive(Default)]
struct State {
    last_id: u64,
    running: BTreeMap<u64, Running>,
    /// Of finished queries, by tenant.
    stats: BTreeMap<String, Stats>,
}

pub(crate) struct Accounts {
    settings: Settings,
    /// Of all queries together.
    memory_bytes_max: u64,
    state: Mutex<State>,
    released: Notify,
}

/// A query's place in an account.
pub(super) struct Ticket<'a> {
    accounts: &'a Accounts,
    id: u64,
    timeout: Duration,
}

impl Accounts {
    pub(crate) fn new(settings: Settings, memory_bytes_max: u64) -> Self {
        Self { settings, memory_bytes_max, state: Mutex::default(), released: Notify::new() }
    }

    pub(crate) fn stats(&self) -> BTreeMap<String, Stats> {
        let state = lock(&self.state);
        let mut all = state.stats.clone();
        for query in state.running.values() {
            let stats = all.entry(query.tenant()).or_default();
            stats.running += 1;
            stats.memory_bytes += query.memory_bytes;
        }
        all
    }

    pub(super) async fn enter(&self, role: &str, timeout_ms: Option<u64>) -> Result<Ticket<'_>, Error> {
        let id = {
            let mut state = lock(&self.state);
            state.last_id += 1;
            state.last_id
        };
        let ticket = Ticket {
            accounts: self,
            id,
            timeout: Duration::from_millis(timeout_ms.filter(|ms| *ms > 0).unwrap_or(u64::MAX)),
        };
        let busy = || format!("role '{role}' or the worker runs too many queries at once; try again later");
        ticket
            .join(Account::Role(role.to_owned()), None, TenantLimits::default())
            .await
            .ok_or_else(|| Error::from_http(429, busy()))?;
        Ok(ticket)
    }
}

impl Ticket<'_> {
    fn with<T>(&self, action: impl FnOnce(&mut Running) -> T) -> Option<T> {
        lock(&self.accounts.state).running.get_mut(&self.id).map(action)
    }

    /// Resets the counters that an earlier tenant of this name has left.
    pub(super) fn record_tenant(&self, tenant: &TenantName, tenant_created_ms: u64) {
        let mut state = lock(&self.accounts.state);
        let stats = state.stats.entry(tenant.to_string()).or_default();
        if stats.tenant_created_ms != tenant_created_ms {
            *stats = Stats { tenant_created_ms, ..Stats::default() };
        }
    }

    pub(super) async fn charge_to(&self, namespace: &NamespaceName, limits: TenantLimits) -> Result<(), Error> {
        // A query that starts again keeps its deadline.
        if self.with(|query| query.namespace.replace(namespace.clone())).flatten().is_some() {
            return Ok(());
        }
        let tenant = namespace.tenant();
        let count = limits.queries.unwrap_or(QUERIES_MAX);
        let busy =
            || format!("tenant {tenant} may run {count} queries at once; try again later, or raise its maxSqlQueries");
        self.join(Account::Tenant(tenant.clone()), Some(namespace.clone()), limits)
            .await
            .ok_or_else(|| Error::from_http(429, busy()))?;
        self.accounts.released.notify_waiters();
        Ok(())
    }

    /// `None` if the account stays full.
    async fn join(&self, account: Account, namespace: Option<NamespaceName>, limits: TenantLimits) -> Option<()> {
        let count_max = Some(limits.queries.unwrap_or(QUERIES_MAX)).filter(|count| *count > 0)?;
        let until = client::clock::now() + QUEUE_TIME_MAX.min(self.timeout);
        loop {
            let released = self.accounts.released.notified();
            {
                let running = &mut lock(&self.accounts.state).running;
                let has_process = running.len() < PROCESSES_MAX || running.contains_key(&self.id);
                if has_process && running.values().filter(|query| query.account == account).count() < count_max {
                    let started = client::clock::now();
                    let cpu = Duration::ZERO;
                    running.insert(
                        self.id,
                        Running { account, namespace, limits, started, memory_bytes: 0, cpu, outcome: "canceled" },
                    );
                    return Some(());
                }
            }
            tokio::time::timeout_at(until.into(), released).await.ok()?;
        }
    }

    pub(super) fn namespace(&self) -> Option<NamespaceName> {
        self.with(|query| query.namespace.clone()).flatten()
    }

    pub(super) fn memory_bytes_max(&self) -> u64 {
        self.with(|query| query.limits.memory_bytes).flatten().unwrap_or(self.accounts.settings.sql_memory)
    }

    pub(super) fn memory_error(&self) -> Error {
        let reason = format!(
            "the query exceeded the memory limit of {} MiB, which a tenant's queries share; sort, join or group fewer rows, \
             or raise the tenant's maxSqlMemoryBytes",
            self.memory_bytes_max() >> 20
        );
        Error::new(sql_state::OUT_OF_MEMORY, reason)
    }

    pub(super) fn record(&self, cpu: Duration, memory_bytes: u64) {
        self.with(|query| {
            query.cpu = cpu;
            query.memory_bytes = memory_bytes;
        });
    }

    /// Of the queries that exceed a memory limit together, only the largest fails.
    pub(super) fn check(&self) -> Result<(), Error> {
        let is_to_blame = |bytes_max: u64, in_any_account: bool| {
            let running = &lock(&self.accounts.state).running;
            let Some(own) = running.get(&self.id) else { return false };
            let mut sizes = running
                .values()
                .filter(|query| in_any_account || query.account == own.account)
                .map(|query| query.memory_bytes);
            sizes.clone().sum::<u64>() > bytes_max && sizes.all(|bytes| bytes <= own.memory_bytes)
        };
        if is_to_blame(self.memory_bytes_max(), false) {
            return Err(self.memory_error());
        }
        if is_to_blame(self.accounts.memory_bytes_max, true) {
            let reason =
                "the worker's queries exceeded their memory limit, and this one was the largest; try again later";
            return Err(Error::new(sql_state::OUT_OF_MEMORY, reason));
        }
        let is_queued = |query: &Running| query.namespace.is_some() && matches!(query.account, Account::Role(_));
        let Some((false, started, seconds)) =
            self.with(|query| (is_queued(query), query.started, query.limits.seconds))
        else {
            return Ok(());
        };
        let limit = Duration::from_secs(seconds.unwrap_or(self.accounts.settings.sql_timeout).min(SECONDS_MAX))
            .min(self.timeout);
        if started.elapsed() > limit {
            let setting = if limit == self.timeout { "the client's timeout" } else { "the tenant's maxSqlSeconds" };
            let reason = format!(
                "the query exceeded its time limit of {limit:?}; check its joins and its tables' store, filter by __time, or raise {setting}"
            );
            return Err(Error::new(sql_state::QUERY_CANCELED, reason));
        }
        Ok(())
    }

    pub(super) fn set_outcome(&self, error: Option<&Error>) {
        let outcome = match error.map(|error| error.sql_state.as_str()) {
            None => "ok",
            Some(sql_state::QUERY_CANCELED) => "time_limit",
            Some(sql_state::OUT_OF_MEMORY) => "memory_limit",
            Some(sql_state::INSUFFICIENT_RESOURCES) => "throttled",
            Some(sql_state::INTERNAL_ERROR | sql_state::SYSTEM_ERROR) => "failed",
            Some(_) => "invalid",
        };
        self.with(|query| query.outcome = outcome);
    }
}

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        let mut state = lock(&self.accounts.state);
        let Some(query) = state.running.remove(&self.id) else { return };
        let stats = state.stats.entry(query.tenant()).or_default();
        *stats.outcomes.entry(query.outcome.to_owned()).or_default() += 1;
        stats.seconds += query.started.elapsed().as_secs_f64();
        stats.cpu_seconds += query.cpu.as_secs_f64();
        self.accounts.released.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_largest_query_of_the_tenant_that_exceeds_its_memory_fails() {
        let accounts = Accounts::new(Settings { sql_memory: 100, sql_timeout: 60 }, 1000);
        let mut tickets = Vec::new();
        for (namespace, bytes) in [("acme/a", 50), ("acme/b", 60), ("calm/a", 90)] {
            let ticket = accounts.enter("ann", None).await.unwrap();
            ticket.charge_to(&NamespaceName::parse(namespace).unwrap(), TenantLimits::default()).await.unwrap();
            ticket.record(Duration::ZERO, bytes);
            tickets.push(ticket);
        }
        assert_eq!(tickets.iter().map(|ticket| ticket.check().is_ok()).collect::<Vec<_>>(), [true, false, true]);
    }
}
