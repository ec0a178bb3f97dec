//! Workload of MQTT 3.1.1 and 5: long-lived devices, short visits, Pulsar clients of the same topic, and the admin routes.
//!
//! After the faults, every confirmed message and every due will must arrive. Some runs then restart all nodes, and all runs
//! compare the stored sessions and retained messages with what the clients know.
//!
//! **Out of scope**  Checking (`check::apps::mqtt`); permissions and the fixed limits (the tests of the crate `mqtt`).

mod client;
mod codec;
mod content;
mod device;
mod link;
mod pulsar;
mod routes;
mod shards;
mod site;
mod visits;

use super::Layout;
use super::connection::retry;
use super::runtime::{App, Effect, TaskHandle};
use crate::check::missing_mqtt_message;
use crate::history::scale::Path;
use crate::options::{Geography, Workload};
use crate::queue::{MS, SECOND};
use admin::Method;
use device::{Device, Role};
use site::{Features, Site, namespace, pick, state_topic};

pub(super) async fn run(app: App, layout: Layout) {
    let sites = plan_sites(&app, &layout);
    let any_site = || sites[app.index(sites.len())].clone();
    let is_partitioned = sites[0].features.partitions > 0;
    if is_partitioned {
        create_partitioned_topic(&sites[0]).await;
    }
    shards::set_initial_count(&sites[0]).await;
    let devices = start_devices(&app, &sites).await;
    if !is_partitioned && app.percent(25) {
        pulsar::start_consumer(any_site()).await;
    }
    wait_for_replication(&sites).await;
    app.begin_faults().await;

    let mut tasks: Vec<TaskHandle> = devices.into_iter().map(|device| spawn_device(&app, device)).collect();
    let limits_memory = layout.options.limits_memory();
    if limits_memory && !layout.is_fault_free {
        tasks.push(app.spawn("fault at the memory limit", fail_while_awaiting_memory(any_site())));
    }
    if !is_partitioned && (app.percent(30) || limits_memory) {
        tasks.push(app.spawn("Pulsar producer of mqtt", pulsar::produce(any_site())));
    }
    if layout.geography == Geography::Failover {
        tasks.push(app.spawn("replication of mqtt", watch_replication(any_site())));
    }
    if layout.nodes > 1 && !layout.is_fault_free && app.percent(25) {
        tasks.push(app.spawn("pause of the MQTT service", pause_service(any_site())));
    }
    if sites[0].features.shards.len() > 1 {
        tasks.push(app.spawn("more MQTT shards", shards::raise_count(sites[0].clone())));
    }
    let pause_max = pick(&app, &[1500 * MS, 4 * SECOND]);
    while !app.is_healed() {
        tasks.push(app.spawn("MQTT visitor", visits::any(any_site())));
        app.pause(pause_max).await;
    }
    app.join(tasks).await;
    layout.wait_for_late_messages(&app).await;

    app.wait_for(async || missing_mqtt_message(&app.history().mqtt, &app.operations())).await;
    if app.percent(30) {
        app.restart_all().await;
    }
    if layout.geography == Geography::Failover {
        routes::wait_for_late_messages(&sites[0]).await;
    }
    wait_for_replication(&sites).await;
    for site in &sites {
        shards::wait_for_final_count(site).await;
        let snapshot = retry(&app, async || visits::read_retained(site, "#").await).await;
        routes::wait_for_empty_queues(site).await;
        routes::verify_sessions(site).await;
        routes::verify_and_delete_retained(site, &snapshot).await;
    }
    app.wait_for(async || missing_mqtt_message(&app.history().mqtt, &app.operations())).await;
}

/// One site for each region that runs a service of its own.
fn plan_sites(app: &App, layout: &Layout) -> Vec<Site> {
    let features = Features {
        partitions: if app.percent(15) { 2 } else { 0 },
        retained_percent: pick(app, &[0, 15, 50]),
        qos_2_percent: pick(app, &[0, 40, 40, 90]),
        // An entry must fit into half a file of a bookie.
        large_percent: if layout.options.file_bytes >= 1 << 20 { pick(app, &[0, 4]) } else { 0 },
        shards: if layout.options.runs(Workload::MqttShards) { pick(app, &shards::PLANS) } else { &[1] },
    };
    let features = if layout.options.limits_memory() { Features { large_percent: 60, ..features } } else { features };
    app.trace(format_args!("mqtt {features:?}"));
    let history = &mut app.history().mqtt;
    history.is_strict = layout.options.composition.is_some_and(|composition| composition.is_strict);
    history.has_primary = matches!(layout.geography, Geography::Switchover | Geography::Failover);
    history.has_copies = layout.options.geo.primary.has_copies;
    history.has_true_clocks = layout.options.has_true_clocks();
    history.is_partitioned = features.partitions > 0;
    history.limits_memory = layout.options.limits_memory();
    let services = if history.has_primary { 1 } else { layout.regions };
    (0..services)
        .map(|local_region| Site { app: app.clone(), layout: layout.clone(), features, local_region })
        .collect()
}

async fn create_partitioned_topic(site: &Site) {
    let path = format!("/admin/v2/persistent/{}/mqtt/partitions", namespace());
    for region in 0..site.layout.regions {
        let admin = site.layout.admin(&site.app, region);
        let create = async || match admin.request(Method::Put, &path, &site.features.partitions.to_string()).await? {
            response if matches!(response.status, 204 | 409) => Ok(()),
            response => Err(format!("{path}: {response:?}")),
        };
        retry(&site.app, create).await;
    }
}

async fn start_devices(app: &App, sites: &[Site]) -> Vec<Device> {
    let mut roles = vec![Role::Monitor; sites.len()];
    roles.extend([Role::Persistent, pick(app, &[Role::Persistent, Role::Clean])]);
    roles.extend(app.percent(40).then_some(Role::Clean));
    let is_sharded = sites[0].features.is_sharded();
    roles.extend(vec![Role::Worker; pick(app, if is_sharded { &[1, 2, 3, 4] } else { &[0, 0, 2, 3] })]);
    let mut devices = Vec::new();
    for (index, role) in roles.into_iter().enumerate() {
        // The client id selects the shard.
        let number = if is_sharded { 100 * app.index(100) + index } else { index };
        devices.push(Device::start(&sites[index % sites.len()], role, format!("{role:?}-{number}")).await);
    }
    devices
}

/// The handle tells when the device has stopped publishing. It keeps receiving after that.
fn spawn_device(app: &App, mut device: Device) -> TaskHandle {
    let spawner = app.clone();
    app.spawn("MQTT device", async move {
        device.work().await;
        spawner.spawn("MQTT device", device.listen());
    })
}

/// Pauses the node that hosts a shard of the service, until another one has replaced it.
async fn pause_service(site: Site) {
    site.app.pause(5 * SECOND).await;
    let shard = if site.features.is_sharded() { site.app.index(site.features.shards_max().into()) } else { 0 };
    site.app.pause_owner(site.region(), &format!("persistent://{}/{}", namespace(), state_topic(shard)));
}

/// Crashes the region, or replaces it, as soon as a message waits in its log for memory.
async fn fail_while_awaiting_memory(site: Site) {
    let app = &site.app;
    while !routes::awaits_memory(&site).await && !app.is_healed() {
        app.pause(500 * MS).await;
    }
    if app.is_healed() {
        return;
    }
    if site.layout.geography == Geography::Failover {
        app.emit(Effect::Failover);
        app.shared().reached.insert(Path::FailoverAwaitingMemory);
    } else {
        (1..=site.layout.nodes).for_each(|node| app.emit(Effect::Crash { region: site.region(), node }));
        app.shared().reached.insert(Path::CrashAwaitingMemory);
    }
}

async fn wait_for_replication(sites: &[Site]) {
    for site in sites {
        retry(&site.app, async || routes::check_replication(site).await).await;
    }
}

/// Records how far replication has come, which bounds what a failover may lose.
async fn watch_replication(site: Site) {
    while !site.app.is_healed() {
        retry(&site.app, async || routes::check_replication(&site).await).await;
        site.app.pause(SECOND).await;
    }
}
