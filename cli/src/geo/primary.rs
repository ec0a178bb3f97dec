//! `meridian geo set-primary` and `remove-primary`: give a namespace a primary region, or let every region serve it again.
//!
//! **Out of scope**  Moving an existing primary (`migration`).

use super::CommonArgs;
use super::regions::{parse_region_arg, send_with_retry};
use super::rpc;
use super::scope::{Scope, namespace_path};
use super::topology::Topology;
use crate::exit::Failure;
use crate::runtime::block_on;
use crate::term;
use base::{NamespaceName, RegionName};
use parity::{MoveBlocker, MoveQuery, MoveRegion, MoveRequest, MoveResponse};
use serde_json::{Value, json};
use tenancy::{PrimaryRecord, Publishers};

#[derive(Debug, clap::Args)]
pub(crate) struct NamespaceArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// The namespace
    #[arg(long, value_name = "TENANT/NAMESPACE")]
    namespace: String,
    /// Address or context of a region; may be repeated
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
}

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Clients of other regions are redirected at once; messages that they have not acknowledged are delivered \
again. To change an existing primary, use `geo switchover`.\n\nExample:\n  meridian geo set-primary --namespace acme/orders --to east"
)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    target: NamespaceArgs,
    /// The primary region
    #[arg(long, value_name = "REGION")]
    to: String,
}

/// Runs `set-primary`.
pub(super) fn set(args: &SetArgs) -> Result<(), Failure> {
    change(&args.target, Some(&RegionName::parse(&args.to).map_err(Failure::usage)?))
}

/// Runs `remove-primary`.
pub(super) fn remove(args: &NamespaceArgs) -> Result<(), Failure> {
    change(args, None)
}

fn change(args: &NamespaceArgs, wanted: Option<&RegionName>) -> Result<(), Failure> {
    let namespace = NamespaceName::parse(&args.namespace).map_err(Failure::usage)?;
    let named = args.region.iter().map(|text| parse_region_arg(text)).collect::<Result<Vec<_>, _>>()?;
    let access = args.common.access()?;
    let (record, is_changed) = block_on(async {
        let topology = Topology::discover(access, &Scope::Namespace(namespace.clone()).path(), &named).await?;
        let regions = topology.namespace_regions(&namespace).await?;
        let current = newest(&regions);
        let written = match (&current.home, wanted) {
            (Some(primary), Some(to)) if primary != to => {
                return Err(Failure::refused(format!(
                    "the primary region of {namespace} is {primary}: move it with `meridian geo switchover --namespace {namespace} \
                     --to {to}`"
                )));
            }
            (None, Some(to)) => {
                check_target(&topology, &namespace, &regions, to)
                    .await
                    .map_err(|obstacle| refuse(&namespace, &obstacle))?;
                Some(write(&topology, &namespace, to, &current, json!({ "do": "settle", "home": to })).await?)
            }
            (Some(primary), None) => {
                Some(write(&topology, &namespace, primary, &current, json!({ "do": "clear" })).await?)
            }
            (Some(_), Some(_)) | (None, None) => None,
        };
        let is_changed = written.is_some();
        let record = written.unwrap_or(current);
        // Replication delivers the record to a region that does not answer now.
        for place in regions.iter().filter(|place| place.record.as_ref().is_ok_and(|known| *known != record)) {
            let query =
                MoveQuery { region: place.name.clone(), request: MoveRequest::PutRecord(Box::new(record.clone())) };
            rpc::send(&topology, &namespace, &query).await;
        }
        Ok((record, is_changed))
    })?;
    term::output(&match (&record.home, record.publishers) {
        _ if args.common.json => {
            json!({ "namespace": namespace, "primary": record.home, "changed": is_changed }).to_string()
        }
        (Some(primary), Publishers::Home) => format!("{namespace}: the primary region is {primary}"),
        (Some(primary), Publishers::Everywhere) => {
            format!("{namespace}: the primary region is {primary}; every region accepts producers")
        }
        (None, _) => format!("{namespace}: no primary region; every region serves its own clients"),
    })
}

/// The newest record of the regions that answer.
fn newest(regions: &[MoveRegion]) -> PrimaryRecord {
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
    (change["term"], change["step"]) = (json!(current.term), json!(current.step));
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
