//! A failback after the faults. Most of those that are attempted during the faults are refused.

use super::context::{Context, namespace};
use crate::apps::runtime::Effect;
use crate::history::apps::kafka::Failback;
use crate::queue::{MS, SECOND};
use admin::Method;
use tenancy::PrimaryRecord;

/// Moves the primary to another region, if it has taken over in a failover.
pub(super) async fn fail_back(context: &Context) {
    let app = &context.app;
    // Other workloads expect no move after the faults.
    if context.layout.options.workloads.len() > 1 || !app.operations().has_failover() {
        return;
    }
    wait_for_moves(context).await;
    let from = app.region_or(0);
    if !read_own_record(context, from).await.failed_over {
        return;
    }
    let to = (from + 1) % context.layout.regions;
    app.history().kafka.failback = Some(Failback { to, step: app.step() });
    while app.primary() != Some(to) {
        app.emit(Effect::Switchover { to });
        app.sleep(500 * MS).await;
        wait_for_moves(context).await;
    }
    // Slow members keep their backlog until they have followed.
    app.pause(3 * SECOND).await;
}

/// The record that names the current primary. A node may still have the one from before the last move.
async fn read_own_record(context: &Context, primary: usize) -> PrimaryRecord {
    let path = format!("/admin/v2/meridian/geo/homes/{}", namespace());
    loop {
        let record = context.layout.admin(&context.app, primary).call(Method::Get, &path, "").await;
        let record: PrimaryRecord = serde_json::from_value(record).expect("the response is a primary record");
        if record.home.as_ref().is_some_and(|home| home.as_str() == context.app.name_of(primary)) {
            return record;
        }
        context.app.set_status(format!("region {primary} still has {record:?}"));
        context.app.sleep(100 * MS).await;
    }
}

async fn wait_for_moves(context: &Context) {
    let moving =
        async || context.has_moved_since(context.app.step()).then(|| "the primary region is moving".to_owned());
    context.app.wait_for(moving).await;
}
