//! Workload that deletes and recreates topics and namespaces, and adds a region to a namespace and removes it again.
//!
//! Each task has namespaces of its own, with deduplication and unlimited retention. In a `system` run, it instead deletes and recreates
//! topics of the protected namespace.
//!
//! **Out of scope**  Checking (`check::admin`); deletion of replicated topics (`world::recreation`).

use super::Layout;
use super::connection::retry;
use super::consumer::Subscription;
use super::producer::{Draft, Producer};
use super::rest::{Admin, topic_path};
use super::runtime::App;
use crate::history::apps::MessageNumber;
use crate::history::apps::admin::{ReadAfter, TopicRead};
use crate::options::NAMESPACE;
use crate::queue::{MS, SECOND};
use admin::Method;
use wire::pulsar::command_subscribe::SubType;

/// What is deleted.
#[derive(Clone, Copy, Debug)]
enum Target {
    Topic,
    Namespace,
}

pub(super) async fn run(app: App, layout: Layout) {
    app.begin_faults().await;
    if app.history().has_one_log {
        return Box::pin(recreate_protected_topics(&app, &layout)).await;
    }
    let tasks = [Target::Topic, Target::Namespace].map(|target| {
        let admin = layout.admin(&app, app.index(layout.regions));
        app.spawn(format!("recreation of a {target:?}"), async move {
            for number in (0..).take_while(|_| !admin.app.is_healed()) {
                recreate_repeatedly(&admin, target, &format!("sim/recreated-{target:?}-{number}")).await;
            }
        })
    });
    if layout.regions > 1 {
        add_and_remove_region(&app, &layout).await;
    }
    app.join(tasks.into()).await;
    app.wait_for_no_unlisted_ledger().await;
}

fn topic_of(namespace: &str) -> String {
    format!("persistent://{namespace}/events")
}

/// Ends with the faults, or after a deletion with an unknown outcome: that may still delete what is created under the name.
async fn recreate_repeatedly(admin: &Admin, target: Target, namespace: &str) {
    let app = &admin.app;
    let region = admin.region;
    let topic = topic_of(namespace);
    let path = match target {
        Target::Topic => topic_path(&topic),
        Target::Namespace => format!("/admin/v2/namespaces/{namespace}"),
    };
    let mut is_certain = true;
    loop {
        retry(app, async || admin.create_namespace(namespace, true).await).await;
        // The producer has the same name and sequence ids each time. It and the consumer are connected during the deletion.
        let mut producer = Producer::new(app, region, &topic, "writer");
        let expected = if is_certain { publish_some(app, &mut producer).await } else { Vec::new() };
        let subscription = Subscription::new(region, &topic, "reader", SubType::Exclusive);
        let read = async || {
            admin.create_namespace(namespace, true).await?;
            let mut consumer = subscription.subscribe(app).await?;
            Ok((consumer.read_to_end().await?, consumer))
        };
        let (found, _consumer) = retry(app, read).await;
        app.history().admin.topic_reads.push(TopicRead {
            after: ReadAfter::Recreation,
            topic: topic.clone(),
            expected,
            found,
        });
        if !is_certain || app.is_healed() {
            return;
        }
        app.pause(2 * SECOND).await;
        let has_rival = matches!(target, Target::Namespace) && app.percent(50);
        let rival = has_rival.then(|| app.spawn("rival", keep_creating(admin.clone(), namespace.to_owned())));
        is_certain = delete(admin, &path, namespace).await;
        app.join(Vec::from_iter(rival)).await;
    }
}

/// A failover may undo a deletion, so the next round then uses another topic, as it does after a deletion with an unknown outcome.
async fn recreate_protected_topics(app: &App, layout: &Layout) {
    let admin = layout.admin(app, 0);
    let mut kept = Vec::new();
    for number in (0..).take_while(|_| !app.is_healed()) {
        let topic = format!("persistent://{}/{}/recreated-{number}", NAMESPACE.0, NAMESPACE.1);
        let subscription = Subscription::new(0, &topic, "reader", SubType::Exclusive);
        let mut since = app.step();
        loop {
            retry(app, async || subscription.subscribe(app).await).await;
            let expected = publish_some(app, &mut Producer::new(app, 0, &topic, "writer")).await;
            let found = retry(app, async || subscription.subscribe(app).await?.read_to_end().await).await;
            if app.operations().failover_between(since, app.step()) {
                break;
            }
            let read = TopicRead { after: ReadAfter::Recreation, topic: topic.clone(), expected, found };
            app.history().admin.topic_reads.push(read.clone());
            app.pause(2 * SECOND).await;
            if app.is_healed() || app.percent(20) {
                kept.push((since, subscription, read));
                break;
            }
            since = app.step();
            let response = admin.request(Method::Delete, &format!("{}?force=true", topic_path(&topic)), "").await;
            if !response.is_ok_and(|response| response.status < 300) {
                break;
            }
        }
    }

    // Later primaries have the last generation of each topic.
    layout.wait_for_late_messages(app).await;
    for (since, subscription, read) in kept {
        let found = retry(app, async || subscription.subscribe(app).await?.read_to_end().await).await;
        if !app.operations().may_cut_between(since, u64::MAX) {
            app.history().admin.topic_reads.push(TopicRead { found, ..read });
        }
    }
}

/// Creates a namespace again as soon as it is deleted, as a tool that enforces a configuration does.
async fn keep_creating(admin: Admin, namespace: String) {
    let until = admin.app.now() + SECOND;
    while admin.app.now() < until && admin.create_namespace(&namespace, true).await.is_ok() {
        admin.app.pause(60 * MS).await;
    }
}

/// Repeats a deletion until it succeeds; false if the outcome of any attempt is unknown.
async fn delete(admin: &Admin, path: &str, namespace: &str) -> bool {
    let mut is_certain = true;
    let attempt = async || {
        let response = admin.request(Method::Delete, &format!("{path}?force=true"), "").await;
        is_certain &= response.is_ok();
        match response? {
            response if response.status < 300 => Ok(()),
            // This may come from an outdated view (ADR 0003), so only a successful deletion counts.
            response if response.status == 404 => {
                admin.create_namespace(namespace, true).await?;
                admin.create(&topic_path(&topic_of(namespace)), "{}").await?;
                Err(format!("{path} was not found"))
            }
            response => Err(format!("{path}: {response:?}")),
        }
    };
    retry(&admin.app, attempt).await;
    is_certain
}

async fn publish_some(app: &App, producer: &mut Producer) -> Vec<MessageNumber> {
    let entries = (0..app.range(1, 12)).map(|_| producer.push(&vec![Draft::default(); 1 + app.index(3)], None));
    let messages = entries.flatten().collect();
    producer.flush().await;
    messages
}

/// Fills a topic in the first region, replicates it to the last one, removes that region, and adds it again.
async fn add_and_remove_region(app: &App, layout: &Layout) {
    const TOPIC: &str = "persistent://sim/extended/events";
    const PATH: &str = "/admin/v2/namespaces/sim/extended";
    let admin = layout.admin(app, 0);
    let added = layout.regions - 1;
    let verify = async |after, expected: &[MessageNumber]| {
        let read = async || {
            let reader = Subscription::reader(added, TOPIC, &format!("reader-{}", app.step()));
            let found = reader.subscribe(app).await?.read_to_end().await?;
            let is_behind = after == ReadAfter::RegionAdded && found.last() != expected.last();
            if is_behind { Err(format!("region {added} has only {found:?} of {expected:?}")) } else { Ok(found) }
        };
        let found = retry(app, read).await;
        app.history().admin.topic_reads.push(TopicRead {
            after,
            topic: TOPIC.to_owned(),
            expected: expected.to_vec(),
            found,
        });
    };
    retry(app, async || admin.create_namespace("sim/extended", true).await).await;
    let mut producer = Producer::new(app, 0, TOPIC, "writer");
    let mut published = publish_some(app, &mut producer).await;
    admin.set_regions(PATH, 0..added + 1).await;
    published.extend(publish_some(app, &mut producer).await);
    verify(ReadAfter::RegionAdded, &published).await;

    admin.set_regions(PATH, 0..added).await;
    let has_link = async || {
        let stats = admin.call(Method::Get, &format!("{}/stats", topic_path(TOPIC)), "").await;
        stats["replication"]
            .get(crate::region::name_of(added))
            .map(|link| format!("the removed region has the link {link}"))
    };
    app.wait_for(has_link).await;
    let later = publish_some(app, &mut producer).await;
    app.pause(2 * SECOND).await;
    verify(ReadAfter::RegionRemoved, &published).await;

    let policy = format!("{PATH}/maxConsumersPerTopic");
    layout.admin(app, added).call(Method::Post, &policy, "1000").await;
    // A further change, so that the first region has the higher version of the record.
    admin.call(Method::Post, &format!("{PATH}/maxProducersPerTopic"), "1000").await;
    admin.set_regions(PATH, 0..added + 1).await;
    published.extend(later);
    verify(ReadAfter::RegionAdded, &published).await;
    let lost_change = async || {
        let value = admin.call(Method::Get, &policy, "").await;
        (value != 1000).then(|| format!("{policy} is {value}, not what the removed region set"))
    };
    app.wait_for(lost_change).await;
}
