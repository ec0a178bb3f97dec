//! `meridian geo set-primary` and `remove-primary`: give a namespace a primary region, or let every region serve it again.
//!
//! **Not here**  Moving an existing primary (`moving`).

use super::CommonArgs;
use super::atlas::Atlas;
use super::courier;
use super::regions::{named, patiently};
use super::scope::{Scope, namespace_path};
use crate::exit::Failure;
use crate::runtime::block_on;
use crate::term;
use base::{NamespaceName, RegionName};
use parity::{Answer, MoveAsk, Obstacle, Place, Question};
use serde_json::{Value, json};
use tenancy::{HomeRecord, Publishers};

#[derive(Debug, clap::Args)]
pub(crate) struct NamespaceArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// The namespace
    #[arg(long, value_name = "TENANT/NAMESPACE")]
    namespace: String,
    /// Where a region is, or the context with which it is asked; may be given more than once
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
    let named = args.region.iter().map(|text| named(text)).collect::<Result<Vec<_>, _>>()?;
    let access = args.common.access()?;
    let (record, is_changed) = block_on(async {
        let atlas = Atlas::find(access, &Scope::Namespace(namespace.clone()).path(), &named).await?;
        let places = atlas.places(&namespace).await?;
        let current = newest(&places);
        let written = match (&current.home, wanted) {
            (Some(primary), Some(to)) if primary != to => {
                return Err(Failure::refused(format!(
                    "the primary region of {namespace} is {primary}: move it with `meridian geo switchover --namespace {namespace} \
                     --to {to}`"
                )));
            }
            (None, Some(to)) => {
                check_target(&atlas, &namespace, &places, to)
                    .await
                    .map_err(|obstacle| refuse(&namespace, &obstacle))?;
                Some(write(&atlas, &namespace, to, &current, json!({ "do": "settle", "home": to })).await?)
            }
            (Some(primary), None) => {
                Some(write(&atlas, &namespace, primary, &current, json!({ "do": "clear" })).await?)
            }
            (Some(_), Some(_)) | (None, None) => None,
        };
        let is_changed = written.is_some();
        let record = written.unwrap_or(current);
        // Replication delivers the record to a region that does not answer now.
        for place in places.iter().filter(|place| place.home.as_ref().is_ok_and(|known| *known != record)) {
            let question = Question { region: place.name.clone(), ask: MoveAsk::Learn(Box::new(record.clone())) };
            courier::ask(&atlas, &namespace, &question).await;
        }
        Ok((record, is_changed))
    })?;
    term::answer(&match (&record.home, record.publishers) {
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
fn newest(places: &[Place]) -> HomeRecord {
    let number = |name: &RegionName| places.iter().find(|place| place.name == *name).map(|place| place.number);
    let records = places.iter().filter_map(|place| place.home.as_ref().ok());
    let newest = records.reduce(|best, record| if record.is_newer_than(best, number) { record } else { best });
    newest.cloned().unwrap_or_default()
}

/// Checks that clients of every other region would find their messages in `to`.
async fn check_target(
    atlas: &Atlas,
    namespace: &NamespaceName,
    places: &[Place],
    to: &RegionName,
) -> Result<(), Obstacle> {
    if places.iter().all(|place| place.name != *to) {
        return Err(Obstacle::NotReplicated { to: to.clone() });
    }
    for region in places.iter().map(|place| place.name.clone()).filter(|region| region != to) {
        let question = Question { region: region.clone(), ask: MoveAsk::Drain };
        match courier::ask(atlas, namespace, &question).await {
            Answer::Drain(drain) => drain.divergence(to).map_or(Ok(()), Err)?,
            Answer::Silent(why) => return Err(Obstacle::Silent { region, why, is_home: false }),
            Answer::Refused(why) => return Err(Obstacle::Refused { region, why }),
            Answer::Home(_) | Answer::Conflict(_) | Answer::Heard(_) | Answer::Proven(_) => (),
        }
    }
    Ok(())
}

/// Applies `change` to the `current` record in `region`, which may not have received that record yet.
async fn write(
    atlas: &Atlas,
    namespace: &NamespaceName,
    region: &RegionName,
    current: &HomeRecord,
    mut change: Value,
) -> Result<HomeRecord, Failure> {
    let is_home = current.home.as_ref() == Some(region);
    let http = atlas.http(region);
    let http = http.map_err(|why| refuse(namespace, &Obstacle::Silent { region: region.clone(), why, is_home }))?;
    let learn = Question { region: region.clone(), ask: MoveAsk::Learn(Box::new(current.clone())) };
    courier::ask(atlas, namespace, &learn).await;
    (change["term"], change["step"]) = (json!(current.term), json!(current.step));
    let path = format!("/admin/v2/meridian/geo/homes/{}", namespace_path(namespace));
    let response = patiently(http, "POST", &path, Some(&change)).await?;
    if !response.is_success() {
        return Err(Failure::refused(format!("region {region}: {}", response.reason())));
    }
    serde_json::from_slice(&response.body)
        .map_err(|error| Failure::refused(format!("cannot parse the response of region {region}: {error}")))
}

fn refuse(namespace: &NamespaceName, obstacle: &Obstacle) -> Failure {
    Failure::refused(format!("{namespace} is unchanged: {obstacle}\n  what to do: {}", obstacle.remedy()))
}
