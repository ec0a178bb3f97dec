//! Gives a namespace a primary region, or lets every region serve it again.
//!
//! **Out of scope**  Moving an existing primary (`migration`).

use crate::access::ClientConfig;
use crate::exit::Failure;
use crate::geo::regions::send_with_retry;
use crate::geo::rpc;
use crate::geo::scope::Scope;
use crate::geo::scope::namespace_path;
use crate::geo::topology::Topology;
use base::{NamespaceName, RegionName};
use parity::{MoveBlocker, MoveQuery, MoveRegion, MoveRequest, MoveResponse};
use serde_json::{Value, json};
use tenancy::PrimaryRecord;

/// Sets the primary region, or removes it if `wanted` is `None`. Returns the resulting record, and whether it changed.
///
/// # Errors
/// If the namespace has another primary region, or clients would not find their messages in the new one.
pub async fn set(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    namespace: &NamespaceName,
    wanted: Option<&RegionName>,
) -> Result<(PrimaryRecord, bool), Failure> {
    let topology = Topology::discover(first, &Scope::Namespace(namespace.clone()).path(), overrides).await?;
    change(&topology, namespace, wanted, ProtectionChange::default()).await
}

/// What a change of the primary record also sets. `None` leaves it as it is.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ProtectionChange {
    pub(super) protected: Option<bool>,
    pub(super) convert: Option<Convert>,
    pub(super) holds_late_messages: Option<bool>,
}

impl ProtectionChange {
    fn differs_from(self, record: &PrimaryRecord) -> bool {
        let holds = record.copies.is_some_and(|copies| copies.holds_late_messages);
        self.protected.is_some_and(|on| on != record.protected)
            || (self.convert == Some(Convert::Now) && record.awaits_conversion())
            || self.holds_late_messages.is_some_and(|wanted| wanted != holds)
    }
}

/// When the standbys of a protected namespace become exact copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Convert {
    /// With the protection, if no standby has any topic of it yet.
    IfNew,
    Now,
}

/// Like [`set`], and changes the protection.
pub(super) async fn change(
    topology: &Topology,
    namespace: &NamespaceName,
    wanted: Option<&RegionName>,
    protection: ProtectionChange,
) -> Result<(PrimaryRecord, bool), Failure> {
    let regions = topology.namespace_regions(namespace).await?;
    let settle = |to| {
        json!({
            "do": "settle",
            "home": to,
            "protected": protection.protected,
            "convert": protection.convert,
            "holds_late_messages": protection.holds_late_messages,
        })
    };
    let current = newest(&regions);
    let written = match (&current.home, wanted) {
        (Some(primary), Some(to)) if primary != to => {
            return Err(Failure::refused(format!(
                "the primary region of {namespace} is {primary}: move it with `meridian geo switchover --namespace {namespace} \
                     --to {to}`"
            )));
        }
        (None, Some(to)) => {
            check_target(topology, namespace, &regions, to).await.map_err(|obstacle| refuse(namespace, &obstacle))?;
            Some(write(topology, namespace, to, &current, settle(to)).await?)
        }
        (Some(_), Some(to)) if protection.differs_from(&current) => {
            Some(write(topology, namespace, to, &current, settle(to)).await?)
        }
        (Some(primary), None) => Some(write(topology, namespace, primary, &current, json!({ "do": "clear" })).await?),
        (Some(_), Some(_)) | (None, None) => None,
    };
    let is_changed = written.is_some();
    let record = written.unwrap_or(current);
    // Replication delivers the record to a region that does not answer now.
    for place in regions.iter().filter(|place| place.record.as_ref().is_ok_and(|known| *known != record)) {
        let query = MoveQuery { region: place.name.clone(), request: MoveRequest::PutRecord(Box::new(record.clone())) };
        rpc::send(topology, namespace, &query).await;
    }
    Ok((record, is_changed))
}

/// The newest record of the regions that answer.
pub(super) fn newest(regions: &[MoveRegion]) -> PrimaryRecord {
    let number = |name: &RegionName| regions.iter().find(|place| place.name == *name).map(|place| place.number);
    let records = regions.iter().filter_map(|place| place.record.as_ref().ok());
    let newest = records.reduce(|best, record| if record.is_newer_than(best, number) { record } else { best });
    newest.cloned().unwrap_or_default()
}

/// Checks that clients of every other region would find their messages in `to`.
async fn check_target(
    topology: &Topology,
    namespace: &NamespaceName,
    regions: &[MoveRegion],
    to: &RegionName,
) -> Result<(), MoveBlocker> {
    if regions.iter().all(|place| place.name != *to) {
        return Err(MoveBlocker::NotReplicated { to: to.clone() });
    }
    for region in regions.iter().map(|place| place.name.clone()).filter(|region| region != to) {
        let query = MoveQuery { region: region.clone(), request: MoveRequest::GetDrain };
        match rpc::send(topology, namespace, &query).await {
            MoveResponse::Drain(drain) => drain.divergence(to).map_or(Ok(()), Err)?,
            MoveResponse::Unreachable(reason) => {
                return Err(MoveBlocker::Unreachable { region, reason, is_primary: false });
            }
            MoveResponse::Rejected(reason) => return Err(MoveBlocker::Rejected { region, reason }),
            MoveResponse::Record(_)
            | MoveResponse::Conflict(_)
            | MoveResponse::Readiness(_)
            | MoveResponse::Received(_)
            | MoveResponse::Verified(_) => (),
        }
    }
    Ok(())
}

/// Applies `change` to the `current` record in `region`, which may not have received that record yet.
async fn write(
    topology: &Topology,
    namespace: &NamespaceName,
    region: &RegionName,
    current: &PrimaryRecord,
    mut change: Value,
) -> Result<PrimaryRecord, Failure> {
    let is_primary = current.home.as_ref() == Some(region);
    let http = topology.http(region);
    let http = http.map_err(|reason| {
        refuse(namespace, &MoveBlocker::Unreachable { region: region.clone(), reason, is_primary })
    })?;
    let learn = MoveQuery { region: region.clone(), request: MoveRequest::PutRecord(Box::new(current.clone())) };
    rpc::send(topology, namespace, &learn).await;
    change["term"] = json!(current.term);
    change["step"] = json!(current.step);
    let path = format!("/admin/v2/meridian/geo/homes/{}", namespace_path(namespace));
    let response = send_with_retry(http, "POST", &path, Some(&change)).await?;
    if !response.is_success() {
        return Err(Failure::refused(format!("region {region}: {}", response.reason())));
    }
    serde_json::from_slice(&response.body)
        .map_err(|error| Failure::refused(format!("cannot parse the response of region {region}: {error}")))
}

fn refuse(namespace: &NamespaceName, obstacle: &MoveBlocker) -> Failure {
    Failure::refused(format!("{namespace} is unchanged: {obstacle}\n  what to do: {}", obstacle.remedy()))
}
