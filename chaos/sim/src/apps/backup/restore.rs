//! Restores one log and its subscription. It continues after the entries that the topic has, so it can be repeated at any point.

use super::SUBSCRIPTION;
use super::create::Backup;
use super::snapshot::Snapshot;
use crate::apps::connection::{Connection, Failure, flags, unexpected};
use crate::apps::consumer::Subscription;
use crate::apps::rest::{Admin, topic_path};
use admin::Method;
use api::request::IMPORTER;
use bytes::Bytes;
use wire::commands::message_id;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSend};

pub(super) async fn restore(admin: &Admin, topic: &str, backup: &Backup, deduplicates: bool) -> Result<(), Failure> {
    let path = topic_path(topic);
    admin.create(&path, "{}").await?;
    let producer = open_producer(admin, topic, deduplicates).await?;
    let stats = admin.attempt(Method::Get, &format!("{path}/internalStats"), "").await?;
    if stats["pendingAddEntriesCount"].as_u64() > Some(0) {
        return Err("entries of an earlier attempt are being stored".to_owned());
    }
    let stored = Snapshot::take(admin, topic).await?.positions().len();
    publish(&producer, &backup.bodies, stored).await?;

    admin.create(&format!("{path}/subscription/{SUBSCRIPTION}"), r#"{"ledgerId":-1,"entryId":-1}"#).await?;
    let entries = Snapshot::take(admin, topic).await?.positions().into_iter().zip(&backup.acknowledged);
    let ids: Vec<_> = entries.filter(|(_, is_acknowledged)| **is_acknowledged).map(|(at, _)| message_id(at)).collect();
    if ids.is_empty() {
        return Ok(());
    }
    let subscription = Subscription::new(admin.region, topic, SUBSCRIPTION, SubType::Exclusive);
    subscription.subscribe(&admin.app).await?.acknowledge(ids, None).await
}

/// The name is fixed, so the server refuses it while an earlier attempt is connected. From a producer that is named like a
/// replicator, deduplication learns the sequence ids of the original producers.
async fn open_producer(admin: &Admin, topic: &str, deduplicates: bool) -> Result<Connection, Failure> {
    let mut connection = Connection::open(&admin.app, admin.region, topic).await?;
    let open = |request_id| CommandProducer {
        topic: topic.to_owned(),
        producer_id: 1,
        request_id,
        producer_name: Some(if deduplicates { "pulsar.repl-meridian-restore" } else { "meridian-restore" }.to_owned()),
        user_provided_producer_name: Some(true),
        metadata: flags(&[IMPORTER]),
        ..CommandProducer::default()
    };
    connection.request(open).await?;
    Ok(connection)
}

async fn publish(producer: &Connection, bodies: &[Bytes], stored: usize) -> Result<(), Failure> {
    for (body, sequence_id) in bodies.iter().zip(1..).skip(stored) {
        let mut bytes = Vec::new();
        wire::frame::encode_send(
            &CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() },
            body,
            &mut bytes,
        );
        producer.send_bytes(bytes);
    }
    for _ in stored..bodies.len() {
        match producer.response().await?.command {
            Command::SendReceipt(_) => (),
            other => return Err(unexpected(&other)),
        }
    }
    Ok(())
}
