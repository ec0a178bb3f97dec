//! `geo check`: what stands against a move of namespaces to a region now. It changes nothing.
//!
//! **Out of scope**  The verdict (`parity::Verdict`), whose comparison planned moves use too.

use crate::access::ClientConfig;
use crate::clock;
use crate::exit::Failure;
use crate::geo::regions::{namespaces, send_with_retry};
use crate::geo::scope::{Scope, namespace_path};
use crate::geo::topology::Topology;
use crate::http::HttpClient;
use base::{NamespaceName, RegionName};
use futures_util::{StreamExt, TryStreamExt, stream};
use parity::{Candidate, MoveBlocker, MoveRegion, Obstacle, Readiness, Severity, StateKind, Verdict};
use std::time::Duration;
use tenancy::PrimaryRecord;

/// How long the check waits for obstacles that replication may remove.
const RESOLVE_TIME: Duration = Duration::from_secs(2);
/// How much longer it waits for a standby that is becoming eligible, as after a move.
const QUALIFY_TIME: Duration = Duration::from_secs(3);
const RETRY_DELAY: Duration = Duration::from_millis(200);
const PARALLEL: usize = 16;

/// The result for one namespace.
#[derive(Clone, Debug)]
pub struct CheckReport {
    pub namespace: NamespaceName,
    pub primary: Option<RegionName>,
    pub is_protected: bool,
    pub obstacles: Vec<Obstacle>,
    /// On the target as a standby of an automatic failover. `obstacles` includes what it has found.
    pub verdict: Option<Verdict>,
}

impl CheckReport {
    pub fn is_ready(&self) -> bool {
        !self.obstacles.iter().any(Obstacle::fails_check)
    }
}

/// Checks the namespaces in `scope`, in the order of their names. Those that `to` lacks are left out, unless they are named, or are
/// protected and have no standby or belong to the named tenant.
///
/// # Errors
/// If the regions or namespaces cannot be listed, or the target region is unknown.
pub async fn check_all(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    scope: &Scope,
    to: &RegionName,
) -> Result<Vec<CheckReport>, Failure> {
    let topology = &Topology::discover(first, &scope.path(), overrides).await?;
    topology.require_known(to)?;
    let checks = namespaces(&topology.regions, scope).await?.into_iter().map(|namespace| async move {
        let regions = topology.namespace_regions(&namespace).await?;
        let is_there = regions.len() > 1 && regions.iter().any(|region| region.name == *to);
        let has_lost_standby =
            (regions.len() == 1 || matches!(scope, Scope::Tenant(_))) && super::primary::newest(&regions).protected;
        let is_wanted = is_there || has_lost_standby || matches!(scope, Scope::Namespace(_));
        Ok::<_, Failure>(if is_wanted {
            Some(check(topology, namespace, &regions, to, RESOLVE_TIME).await)
        } else {
            None
        })
    });
    let reports: Vec<_> = stream::iter(checks).buffered(PARALLEL).try_collect().await?;
    Ok(reports.into_iter().flatten().collect())
}

/// The obstacles in the state that a protected namespace's standbys mirror; none for any other namespace.
///
/// # Errors
/// If its regions cannot be listed.
pub async fn mirror_differences(
    own: &HttpClient,
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    namespace: &NamespaceName,
) -> Result<Vec<Obstacle>, Failure> {
    let path = format!("/admin/v2/meridian/geo/homes/{}", namespace_path(namespace));
    if send_with_retry(own, "GET", &path, None).await?.json()["protected"] != true {
        return Ok(Vec::new());
    }
    let topology = Topology::discover(first, &Scope::Namespace(namespace.clone()).path(), overrides).await?;
    let regions = topology.namespace_regions(namespace).await?;
    let mut all = Vec::new();
    for standby in &regions {
        all.extend(check(&topology, namespace.clone(), &regions, &standby.name, RESOLVE_TIME).await.obstacles);
    }
    all.retain(|obstacle| obstacle.fails_check() && obstacle.kind.is_replicated());
    Ok(all)
}

/// Checks one namespace, and waits up to `patience` for obstacles that may resolve.
pub(super) async fn check(
    topology: &Topology,
    namespace: NamespaceName,
    regions: &[MoveRegion],
    to: &RegionName,
    patience: Duration,
) -> CheckReport {
    let record = super::primary::newest(regions);
    let until = clock::now() + patience;
    // Without a primary, the clients of every other region would move.
    let is_source = |name: &&RegionName| *name != to && record.home.as_ref().is_none_or(|home| home == *name);
    let sources: Vec<_> = regions.iter().map(|region| &region.name).filter(is_source).collect();
    let (obstacles, verdicts) = loop {
        let compared = match regions.iter().any(|region| region.name == *to) {
            true => compare(topology, &namespace, &record, &sources, to).await,
            false => Err(MoveBlocker::NotReplicated { to: to.clone() }),
        };
        let found = match &compared {
            Ok(verdicts) => verdicts.iter().flat_map(Verdict::obstacles).collect(),
            Err(blocker) => {
                vec![Obstacle::new(StateKind::Messages, Severity::Blocked, blocker.to_string(), blocker.remedy())]
            }
        };
        let is_awaited = |obstacle: &Obstacle| {
            let extra = if obstacle.kind == StateKind::Failover { QUALIFY_TIME } else { Duration::ZERO };
            obstacle.may_resolve && clock::now() < until + extra
        };
        if !found.iter().any(is_awaited) {
            break (found, compared.unwrap_or_default());
        }
        tokio::time::sleep(RETRY_DELAY).await;
    };
    // A namespace with an automatic failover has a primary, which is the only source.
    let verdict = verdicts.into_iter().next().filter(|_| record.auto_failover.is_some());
    CheckReport { namespace, is_protected: record.protected, primary: record.home, obstacles, verdict }
}

/// One verdict for each source.
async fn compare(
    topology: &Topology,
    namespace: &NamespaceName,
    record: &PrimaryRecord,
    sources: &[&RegionName],
    to: &RegionName,
) -> Result<Vec<Verdict>, MoveBlocker> {
    // A primary that does not respond is no obstacle to itself, and one of an older version has no check.
    if record.home.as_ref() == Some(to)
        && readiness(topology, namespace, to).await.is_ok_and(|own| own.inventory.namespace.is_emptied)
    {
        return Err(MoveBlocker::PrimaryEmptied { primary: to.clone() });
    }
    let mut all = Vec::new();
    for source in sources {
        let (mut source, target) =
            tokio::try_join!(readiness(topology, namespace, source), readiness(topology, namespace, to))?;
        // A primary of an older version does not describe its standbys.
        if let Some(auto) = &record.auto_failover {
            source.candidates.entry(to.clone()).or_insert_with(|| Candidate::of(auto, to));
        }
        all.push(Verdict::between(&source, &target));
    }
    Ok(all)
}

pub(super) async fn readiness(
    topology: &Topology,
    namespace: &NamespaceName,
    region: &RegionName,
) -> Result<Readiness, MoveBlocker> {
    let unreachable = |reason| MoveBlocker::Unreachable { region: region.clone(), reason, is_primary: false };
    let rejected = |reason| MoveBlocker::Rejected { region: region.clone(), reason };
    let http = topology.http(region).map_err(unreachable)?;
    let path = format!("/admin/v2/meridian/geo/check/{}", namespace_path(namespace));
    let response =
        send_with_retry(http, "GET", &path, None).await.map_err(|failure| unreachable(failure.reason().to_owned()))?;
    match response.status {
        200 => serde_json::from_slice(&response.body)
            .map_err(|error| rejected(format!("cannot parse its response: {error}"))),
        404 if response.is_unknown_path() => Err(rejected("it runs an older version, which has no check".to_owned())),
        _ => Err(rejected(response.reason())),
    }
}
