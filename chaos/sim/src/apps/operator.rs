//! The operator of a composed run, who works on the workloads' namespace through the admin API while the faults last.
//!
//! No action permits the loss of a message, so every workload must pass its own checks regardless.
//!
//! **Out of scope**  Checking (`check::admin`); actions that delete data (`lifecycle`); moves of the primary (`world::moves`).

mod policies;

use super::Layout;
use super::connection::Failure;
use super::rest::{Admin, Response, strings, topic_path};
use super::runtime::App;
use crate::check::check_splits;
use crate::history::apps::admin::Split;
use crate::history::operations::Action;
use crate::options::NAMESPACE;
use crate::queue::SECOND;
use admin::Method;

/// `layout.topics` are those of all Pulsar workloads.
pub(super) async fn run(app: App, layout: Layout) {
    app.begin_faults().await;
    let actions = layout.options.composition.map_or(0, |composition| composition.operator_actions);
    let mut tasks = Vec::new();
    for _ in 0..actions {
        let app = app.clone();
        let layout = layout.clone();
        tasks.push(app.clone().spawn("operator action", async move {
            app.pause(layout.options.faults_for - SECOND).await;
            if let Err(failure) = act(&app, &layout).await {
                app.set_status(failure);
            }
        }));
    }
    if layout.options.removes_region() {
        remove_and_add_region(&app, &layout).await;
    }
    app.join(tasks).await;
    app.wait_for_healing().await;

    forget_destroyed(&app);
    policies::record_and_remove(&app, &layout).await;
    let undone_split = async || {
        let mut boundaries = Vec::new();
        for region in 0..layout.regions {
            let bundles =
                layout.admin(&app, region).call(Method::Get, &format!("{}/bundles", namespace_path()), "").await;
            boundaries.push(strings(&bundles["boundaries"]));
        }
        app.history().admin.final_boundaries = boundaries;
        check_splits(&app.history()).pop()
    };
    app.wait_for(undone_split).await;
}

/// A region that loses its disks loses its bundles, and the policies that it has not replicated yet.
fn forget_destroyed(app: &App) {
    let operations = app.operations();
    let admin = &mut app.history().admin;
    admin.splits.retain(|split| !operations.is_destroyed_after(split.region, 0));
    for write in
        admin.policy_writes.iter_mut().filter(|write| operations.is_destroyed_after(write.region, write.request_step))
    {
        write.confirmed_step = None;
    }
}

fn namespace_path() -> String {
    format!("/admin/v2/namespaces/{}/{}", NAMESPACE.0, NAMESPACE.1)
}

/// One attempt at one action.
async fn act(app: &App, layout: &Layout) -> Result<(), Failure> {
    let any_region = app.index(layout.regions);
    let admin = layout.admin(app, if app.percent(70) { app.region_or(any_region) } else { any_region });
    match app.index(12) {
        0 => app.pause_owner(admin.region, &any_topic(&admin).await?),
        1 | 2 => split_bundle(&admin).await?,
        3 => {
            let Split { lower, upper, .. } = any_bundle(&admin).await?;
            change(&admin, Method::Put, &format!("{}/{lower}_{upper}/unload", namespace_path()), "").await?;
        }
        4 => drop(change(&admin, Method::Put, &format!("{}/unload", namespace_path()), "").await?),
        5..8 => {
            let (method, verb) = if app.percent(70) { (Method::Put, "unload") } else { (Method::Post, "trim") };
            change(&admin, method, &format!("{}/{verb}", topic_path(&any_topic(&admin).await?)), "").await?;
        }
        _ => policies::change_any(app, layout).await,
    }
    Ok(())
}

/// Sends a modifying request, and records it as an operation. One that fails never ends, as it may still take effect.
async fn change(admin: &Admin, method: Method, target: &str, body: &str) -> Result<Response, Failure> {
    let app = &admin.app;
    if app.is_healed() {
        return Err("the faults have ended".to_owned());
    }
    let operation = app.begin_operation(Action::Admin(format!("{method:?} {target}")));
    let response = admin.request(method, target, body).await?;
    app.end_operation(operation);
    // The topic or bundle may have been deleted, split or changed meanwhile.
    if !matches!(response.status, 200..300 | 404 | 409 | 412) {
        app.history().invalid.push(format!("{method:?} {target} {body} was refused: {response:?}"));
    }
    Ok(response)
}

/// Any topic of any protocol, including the state topics of services.
async fn any_topic(admin: &Admin) -> Result<String, Failure> {
    let path = format!("/admin/v2/persistent/{}/{}?includeSystemTopic=true", NAMESPACE.0, NAMESPACE.1);
    let topics = strings(&admin.attempt(Method::Get, &path, "").await?);
    topics.get(admin.app.index(topics.len())).cloned().ok_or_else(|| "the namespace has no topic".to_owned())
}

async fn any_bundle(admin: &Admin) -> Result<Split, Failure> {
    let bundles = admin.attempt(Method::Get, &format!("{}/bundles", namespace_path()), "").await?;
    let boundaries = strings(&bundles["boundaries"]);
    let index = admin.app.index(boundaries.len() - 1);
    Ok(Split { region: admin.region, lower: boundaries[index].clone(), upper: boundaries[index + 1].clone() })
}

async fn split_bundle(admin: &Admin) -> Result<(), Failure> {
    let split = any_bundle(admin).await?;
    let unloads = admin.app.percent(50);
    let target = format!("{}/{}_{}/split?unload={unloads}", namespace_path(), split.lower, split.upper);
    if change(admin, Method::Put, &target, "").await?.status < 300 {
        admin.app.history().admin.splits.push(split);
    }
    Ok(())
}

async fn remove_and_add_region(app: &App, layout: &Layout) {
    let region = layout.regions - 1;
    app.pause(layout.options.faults_for / 2).await;
    let operation = app.begin_operation(Action::RemoveRegion { region });
    layout.admin(app, 0).set_regions(&namespace_path(), 0..region).await;
    app.pause(layout.options.faults_for / 2).await;
    layout.admin(app, 0).set_regions(&namespace_path(), 0..layout.regions).await;
    for region in 0..layout.regions {
        layout.admin(app, region).wait_for_regions(&namespace_path(), layout.regions).await;
    }
    app.end_operation(operation);
}
