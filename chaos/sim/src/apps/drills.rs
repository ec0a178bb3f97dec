//! The operator of a `system` run, who waits for ready verdicts, and then has regions fail, rebuilt and replaced.
//!
//! The clients keep working until the last drill has ended. That one follows all other faults, and isolates the primary.
//!
//! **Invariants**
//! - I1  every standby gets a ready verdict again, also one that was rebuilt or added: a run does not end before.
//!
//! **Out of scope**  Checking the elections (`world::verdicts`).

use super::Layout;
use super::connection::{Failure, retry};
use super::runtime::{App, Drill, Effect};
use crate::history::scale::Path;
use crate::options::{Disaster, NAMESPACE};
use crate::queue::{MS, SECOND, Time};
use admin::Method;
use parity::{RehearsalResult, Verdict};
use serde_json::{Value, json};
use tenancy::{AutoFailoverState, PrimaryRecord};

const GEO: &str = "/admin/v2/meridian/geo";
/// A region returns before or after its successor is elected.
const DOWN_FOR_MAX: Time = 8 * SECOND;

/// Whether a verdict promises that the standby wins an election.
pub(crate) fn is_ready(verdict: &Verdict) -> bool {
    verdict.can_take_over() && verdict.rehearsal == Some(RehearsalResult::Passed)
}

pub(super) async fn run(app: App, layout: Layout, disaster: Disaster) {
    wait_for_standbys(&app, &layout).await;
    app.shared().has_drills = true;
    app.begin_faults().await;
    let faults_end = app.now() + layout.options.faults_for;
    app.pause(layout.options.faults_for).await;

    match disaster {
        Disaster::Outage => (),
        Disaster::EmptyDisks => {
            let region = destroy(&app, &layout, app.index(layout.regions)).await;
            app.pause(DOWN_FOR_MAX).await;
            app.emit(Effect::Rebuild { region });
            switch_over(&app, &layout, region).await;
        }
        Disaster::OldDisks => {
            // ADR 0065 lists the limits of a restored region that is elected, or stays the primary, before it has noticed its loss.
            let region = app.index(layout.regions);
            app.emit(Effect::Snapshot { region });
            app.sleep(faults_end.saturating_sub(app.now()) + SECOND).await;
            while app.primary() == Some(region) && !layout.options.is_lossless() {
                switch_over(&app, &layout, (region + 1) % layout.regions).await;
            }
            let region = destroy(&app, &layout, region).await;
            app.until(Time::MAX, || (app.primary() != Some(region)).then_some(())).await;
            app.pause(DOWN_FOR_MAX).await;
            app.emit(Effect::Rebuild { region });
            switch_over(&app, &layout, region).await;
        }
        Disaster::Replacement => {
            let region = destroy(&app, &layout, app.index(layout.regions)).await;
            app.until(Time::MAX, || (app.primary() != Some(region)).then_some(())).await;
            remove_region(&app, &layout, region).await;
            add_region(&app, &layout, region).await;
            switch_over(&app, &layout, region).await;
        }
    }

    app.sleep(faults_end.saturating_sub(app.now())).await;
    let ends_at = begin(&app, &layout, || Drill::IsolatePrimary).await;
    app.sleep(ends_at.saturating_sub(app.now())).await;
    app.shared().has_drills = false;
    app.wait_for_healing().await;
    wait_for_standbys(&app, &layout).await;
}

fn namespace() -> String {
    format!("{}/{}", NAMESPACE.0, NAMESPACE.1)
}

/// One attempt at a request to the current primary.
async fn request_primary(app: &App, layout: &Layout, method: Method, path: &str, body: &str) -> Result<Value, Failure> {
    layout.admin(app, app.region_or(0)).attempt(method, path, body).await
}

/// Waits until every standby has a ready verdict. A former primary has then sent its late messages.
pub(super) async fn wait_for_standbys(app: &App, layout: &Layout) {
    let attempt = async || {
        let primary = app.primary();
        let mut status =
            request_primary(app, layout, Method::Get, &format!("{GEO}/failover?verdicts=true"), "").await?;
        let verdicts: Vec<Verdict> = serde_json::from_value(status["verdicts"][namespace()].take()).unwrap_or_default();
        let is_about_standby = |verdict: &Verdict| verdict.standby.as_str() != app.name_of(primary.unwrap_or(0));
        let ready = verdicts.iter().filter(|verdict| is_ready(verdict) && is_about_standby(verdict)).count();
        if ready + 1 == layout.options.regions && app.primary() == primary {
            return Ok(());
        }
        Err(format!("I1: not every standby is ready: {verdicts:?}"))
    };
    retry(app, attempt).await;
}

/// Repeats a drill until it begins, and returns the time by which its election must have happened.
async fn begin(app: &App, layout: &Layout, drill: impl Fn() -> Drill) -> Time {
    loop {
        wait_for_standbys(app, layout).await;
        app.emit(Effect::Drill(drill()));
        app.sleep(MS).await;
        let ends_at = app.shared().drill_ends_at.take();
        if let Some(ends_at) = ends_at {
            return ends_at;
        }
        app.set_status("a fault has not ended".to_owned());
        app.pause(400 * MS).await;
    }
}

/// Returns the region that has lost its disks. Without a largest loss of 0 that is a standby, because only a primary has its newest messages.
async fn destroy(app: &App, layout: &Layout, wanted: usize) -> usize {
    let region = std::cell::Cell::new(wanted);
    let drill = || {
        let is_spared = app.primary() == Some(wanted) && !layout.options.is_lossless();
        region.set((wanted + usize::from(is_spared)) % layout.regions);
        Drill::Destroy { region: region.get() }
    };
    begin(app, layout, drill).await;
    region.get()
}

/// Makes a region the primary, so that the clients notice whatever it lacks.
async fn switch_over(app: &App, layout: &Layout, to: usize) {
    loop {
        app.sleep(SECOND).await;
        wait_for_standbys(app, layout).await;
        if app.primary() == Some(to) {
            return;
        }
        app.emit(Effect::Switchover { to });
        app.sleep(MS).await;
        let is_moving = async || {
            let step = app.step();
            app.operations().move_between(step, step).then(|| format!("the switchover to region {to} has not ended"))
        };
        app.wait_for(is_moving).await;
    }
}

/// Repeats `pause` or `resume` until the majority has confirmed it.
async fn change_failover(app: &App, layout: &Layout, verb: &str, wanted: AutoFailoverState) {
    let attempt = async || {
        let path = format!("{GEO}/failover/{}", namespace());
        let record = request_primary(app, layout, Method::Post, &path, &json!({ "do": verb }).to_string()).await?;
        let record: PrimaryRecord = serde_json::from_value(record).map_err(|error| error.to_string())?;
        let state = record.auto_failover.map(|auto| auto.state);
        if state == Some(wanted) { Ok(()) } else { Err(format!("the automatic failover is {state:?} after {verb}")) }
    };
    retry(app, attempt).await;
}

/// Sends the requests of `geo remove-region`.
async fn remove_region(app: &App, layout: &Layout, removed: usize) {
    let name = app.name_of(removed);
    change_failover(app, layout, "pause", AutoFailoverState::Paused).await;
    for path in [format!("{GEO}/regions/{name}"), format!("/admin/v2/clusters/{name}")] {
        for region in (0..layout.regions).filter(|region| *region != removed) {
            let delete = async || match layout.admin(app, region).request(Method::Delete, &path, "").await? {
                response if matches!(response.status, 200..300 | 404) => Ok(()),
                response => Err(format!("{path} in region {region}: {response:?}")),
            };
            retry(app, delete).await;
        }
    }
}

/// Starts a region with a new name in the place of a removed one, and sends the requests of `geo protect --auto-failover`.
async fn add_region(app: &App, layout: &Layout, added: usize) {
    app.emit(Effect::Replace { region: added });
    app.pause(SECOND).await;
    let names = Vec::from_iter((0..layout.regions).map(|region| app.name_of(region)));
    let tenant_path = format!("/admin/v2/tenants/{}", NAMESPACE.0);
    let tenant = retry(app, async || request_primary(app, layout, Method::Get, &tenant_path, "").await).await;
    for region in [added].into_iter().chain((0..layout.regions).filter(|region| *region != added)) {
        let record = (app.primary() != Some(region)).then_some(&tenant);
        let body = json!({ "regions": names, "tenant": record, "hasCopies": true }).to_string();
        layout.admin(app, region).call(Method::Post, &format!("{GEO}/tenants/{}", NAMESPACE.0), &body).await;
    }

    let path = format!("/admin/v2/namespaces/{}", namespace());
    let replication = format!("{path}/replication");
    let regions = json!(names).to_string();
    retry(app, async || request_primary(app, layout, Method::Post, &replication, &regions).await).await;
    let admin = layout.admin(app, added);
    let record_path = format!("{GEO}/homes/{}", namespace());
    let record = retry(app, async || request_primary(app, layout, Method::Get, &record_path, "").await).await;
    admin.call(Method::Post, &record_path, &json!({ "do": "learn", "record": record }).to_string()).await;
    let policies = json!({ "replication_clusters": names }).to_string();
    retry(app, async || admin.create(&path, &policies).await).await;

    change_failover(app, layout, "resume", AutoFailoverState::On).await;
    app.shared().unannounced_region = None;
    app.shared().reached.insert(Path::RegionReplaced);
}
