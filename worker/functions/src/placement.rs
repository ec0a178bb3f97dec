//! Decides in which region and on which worker each instance runs.
//!
//! Every worker computes this from the same catalogs, so no leader is needed. Workers can disagree for a moment; subscriptions
//! and the lock on the state keep that safe.

use crate::catalog::Function;
use crate::name::FunctionName;
use crate::spec::{Runtime, Spec};
use base::NamespaceName;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Per tenant and region.
const INSTANCES_MAX: u64 = 10_000;

/// The response to `GET /admin/v2/worker/view`.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct RegionView {
    pub region: String,
    pub tracing: bool,
    pub nodes: Vec<String>,
    pub namespaces: Vec<NamespaceView>,
    pub tenants: BTreeMap<String, TenantView>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct NamespaceView {
    pub name: NamespaceName,
    /// The incarnation of its catalog topic; older servers send none.
    pub catalog: Option<u64>,
    pub clusters: Vec<String>,
    pub primary: Option<String>,
    pub moving: bool,
    /// A failover raises it.
    #[serde(default)]
    pub term: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TenantView {
    pub cpu_millis: Option<u64>,
    pub memory_bytes: Option<u64>,
    pub suspended: bool,
    pub message_bytes: Option<u64>,
    #[serde(default)]
    pub storage_full: bool,
    /// The files of its tables alone fill its storage quota.
    #[serde(default)]
    pub tables_full: bool,
}

/// Why the region does not accept the owner of a function.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Denial {
    pub reason: String,
    pub revoked: bool,
}

/// By function and version, so that none applies after an update.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Denials(pub BTreeMap<(FunctionName, u64), Denial>);

impl Denials {
    pub fn get(&self, function: &Function) -> Option<&Denial> {
        self.0.get(&(function.name.clone(), function.record.version))
    }

    pub fn reason(&self, function: &Function) -> Option<String> {
        function.record.revoked.clone().or_else(|| Some(self.get(function)?.reason.clone()))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct WorkerView {
    pub id: String,
    pub runtimes: Vec<String>,
}

impl WorkerView {
    pub fn runs(&self, runtime: Runtime) -> bool {
        self.runtimes.iter().any(|name| name == runtime.as_str())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assignment {
    Worker(String),
    Stopped,
    /// The function runs in this other region.
    Region(String),
    /// It should run and cannot, for this reason.
    Blocked(String),
}

/// The CPU and memory that a tenant's instances reserve.
#[derive(Clone, Copy, Debug, Default)]
pub struct Reservation {
    instances: u64,
    cpu_millis: u64,
    memory_bytes: u64,
}

impl Reservation {
    /// Adds the instances of a function.
    pub fn with(self, spec: &Spec, stopped: usize) -> Self {
        let instances = u64::from(spec.parallelism).saturating_sub(stopped as u64);
        Self {
            instances: self.instances + instances,
            cpu_millis: self.cpu_millis + instances * u64::from(spec.limits.cpu_millis),
            memory_bytes: self.memory_bytes + instances * spec.limits.memory_bytes,
        }
    }

    /// # Errors
    /// A quota is exceeded.
    pub fn check(self, tenant: &str, quotas: TenantView) -> Result<(), String> {
        if self.instances > INSTANCES_MAX {
            return Err(format!(
                "tenant {tenant} runs at most {INSTANCES_MAX} instances: lower --parallelism, or stop a function"
            ));
        }
        let limits = [
            ("function-cpu", self.cpu_millis, quotas.cpu_millis, 1000.0, "cores", "--cpu"),
            ("function-memory", self.memory_bytes, quotas.memory_bytes, 1_048_576.0, "MiB", "--ram"),
        ];
        for (quota, used, limit, scale, unit, flag) in limits {
            if let Some(limit) = limit.filter(|limit| used > *limit) {
                let used = used as f64 / scale;
                let limit = limit as f64 / scale;
                return Err(format!(
                    "the functions of tenant {tenant} would reserve {used} {unit}, and its quota {quota} is {limit}: lower \
                     {flag} or --parallelism, stop a function, or have the quota raised"
                ));
            }
        }
        Ok(())
    }
}

/// The assignment of each instance of each function. If a quota does not cover all functions, the older ones run.
pub fn place(
    view: &RegionView,
    workers: &[WorkerView],
    denials: &Denials,
    mut functions: Vec<Arc<Function>>,
) -> Vec<(Arc<Function>, Vec<Assignment>)> {
    functions.sort_by(|a, b| (a.record.created_ms, &a.name).cmp(&(b.record.created_ms, &b.name)));
    let namespaces: BTreeMap<_, _> = view.namespaces.iter().map(|namespace| (&namespace.name, namespace)).collect();
    let mut reserved = BTreeMap::new();
    let assign = |function: Arc<Function>| {
        let namespace = namespaces.get(&function.name.namespace)?;
        let ranked = admit(view, namespace, denials, &function, &mut reserved).and_then(|()| rank(workers, &function));
        let of_instance = |index: u32| match &ranked {
            _ if function.record.stopped.contains(&index) => Assignment::Stopped,
            Ok(ranked) => Assignment::Worker(ranked[index as usize % ranked.len()].id.clone()),
            Err(other) => other.clone(),
        };
        let assignments = (0..function.spec.parallelism).map(of_instance).collect();
        Some((function, assignments))
    };
    functions.into_iter().filter_map(assign).collect()
}

fn admit(
    view: &RegionView,
    namespace: &NamespaceView,
    denials: &Denials,
    function: &Function,
    reserved: &mut BTreeMap<String, Reservation>,
) -> Result<(), Assignment> {
    let created_in = namespace.clusters.iter().find(|region| **region == function.record.region);
    let region = namespace.primary.as_ref().or(created_in).or_else(|| namespace.clusters.iter().min());
    if let Some(region) = region.filter(|region| **region != view.region) {
        return Err(Assignment::Region(region.clone()));
    }
    let tenant = namespace.name.tenant().as_str();
    let quotas = view.tenants.get(tenant).copied().unwrap_or_default();
    if quotas.suspended {
        return Err(Assignment::Blocked(format!("tenant {tenant} is suspended")));
    }
    if let Some(reason) = denials.reason(function) {
        return Err(Assignment::Blocked(reason));
    }
    let total = reserved.entry(tenant.to_owned()).or_default();
    let wanted = total.with(&function.spec, function.record.stopped.len());
    wanted.check(tenant, quotas).map_err(Assignment::Blocked)?;
    *total = wanted;
    if namespace.moving {
        return Err(Assignment::Blocked(format!("namespace {} waits for its primary region", namespace.name)));
    }
    Ok(())
}

/// Rendezvous hashing: when a worker leaves, the order of the others stays.
fn rank<'a>(workers: &'a [WorkerView], function: &Function) -> Result<Vec<&'a WorkerView>, Assignment> {
    let mut ranked: Vec<_> = workers.iter().filter(|worker| worker.runs(function.spec.runtime)).collect();
    ranked.sort_by_cached_key(|worker| stable_hash(&format!("{}/{}", function.record.id, worker.id)));
    if ranked.is_empty() { Err(Assignment::Blocked(function.spec.runtime.missing_worker())) } else { Ok(ranked) }
}

/// FNV-1a with a final mix. Workers of different versions must agree on it.
pub fn stable_hash(text: &str) -> u64 {
    let hash = text
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3));
    (hash ^ (hash >> 29)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(32)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    fn function(number: u64) -> Arc<Function> {
        let name = FunctionName::new(NamespaceName::parse("a/b").unwrap(), &format!("f{number}")).unwrap();
        let config = crate::spec::normalize(&name, json!({"wasm": "f", "inputs": ["in"]})).unwrap();
        let record = json!({"id": number.to_string(), "version": 0, "createdMs": number, "region": "east", "scope": "tenant",
            "config": config, "code": {"sha256": "", "bytes": 0}, "stopped": [], "restarts": {}});
        Arc::new(Function { name, spec: Spec::parse(&config).unwrap(), record: from_value(record).unwrap() })
    }

    fn assigned(region: &str, primary: Option<&str>, cores: u64, workers: &[&str]) -> Vec<Assignment> {
        assigned_with(&Denials::default(), region, primary, cores, workers)
    }

    fn assigned_with(
        denials: &Denials,
        region: &str,
        primary: Option<&str>,
        cores: u64,
        workers: &[&str],
    ) -> Vec<Assignment> {
        let view = json!({"region": region, "tracing": false, "nodes": [],
            "namespaces": [{"name": "a/b", "clusters": ["west", "east"], "primary": primary, "moving": false}],
            "tenants": {"a": {"cpuMillis": cores * 1000, "suspended": false}}});
        let workers: Vec<_> =
            workers.iter().map(|id| WorkerView { id: (*id).into(), runtimes: vec!["WASM".into()] }).collect();
        let placed = place(&from_value(view).unwrap(), &workers, denials, (0..300).rev().map(function).collect());
        placed.into_iter().flat_map(|(_, instances)| instances).collect()
    }

    #[test]
    fn functions_spread_evenly_and_only_those_of_a_lost_worker_move() {
        let before = assigned("east", None, 300, &["node-1", "node-2", "node-3"]);
        let lost = Assignment::Worker("node-2".into());
        assert!((75..125).contains(&before.iter().filter(|one| **one == lost).count()));
        let after = assigned("east", None, 300, &["node-3", "node-1"]);
        assert!(before.iter().zip(after).all(|(before, after)| (*before == after) != (*before == lost)));
    }

    #[test]
    fn a_function_runs_in_the_primary_region_or_else_where_it_was_created() {
        assert_eq!(assigned("west", None, 1, &["w"])[0], Assignment::Region("east".into()));
        assert_eq!(assigned("east", Some("west"), 1, &["w"])[0], Assignment::Region("west".into()));
        assert_eq!(assigned("west", Some("west"), 1, &["w"])[0], Assignment::Worker("w".into()));
    }

    #[test]
    fn a_denial_blocks_only_the_checked_version_and_frees_its_quota() {
        let denial = Denial { reason: "denied".into(), revoked: false };
        let denials = Denials([0, 1].map(|number| ((function(number).name.clone(), number), denial.clone())).into());
        let placed = assigned_with(&denials, "east", None, 1, &["w"]);
        assert_eq!(placed[..2], [Assignment::Blocked("denied".into()), Assignment::Worker("w".into())]);
    }

    #[test]
    fn a_quota_admits_the_oldest_functions() {
        let placed = assigned("east", None, 2, &["w"]);
        assert_eq!(placed[1], Assignment::Worker("w".into()));
        assert!(
            placed[2..].iter().all(|one| matches!(one, Assignment::Blocked(reason) if reason.contains("function-cpu")))
        );
    }
}
