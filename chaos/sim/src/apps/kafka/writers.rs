//! The applications that write until the faults end.

use super::context::{Context, EVENTS, RESULTS, log_name};
use super::producer::Producer;
use super::records::value_of;
use super::txn_producer::TxnProducer;
use crate::apps::connection::{Connection, Failure, unexpected};
use crate::history::apps::kafka::{Partition, Record};
use crate::queue::{MS, SECOND};
use admin::Method;
use kafka_protocol::ResponseError as Code;
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandProducer, CommandSend, MessageMetadata};

/// Writes bursts of batches. Some applications replace their producer often, so that faults meet its first batches.
pub(super) async fn produce(context: Context, name: String) {
    let app = &context.app;
    let cluster = context.any_cluster();
    let is_idempotent = app.percent(85);
    let renewal_percent = context.pick(&[0, 10, 80]);
    let mut producer = Producer::new(context.client(&name, cluster, context.any_release()));
    for burst in 0.. {
        if is_idempotent && (burst == 0 || app.percent(renewal_percent)) {
            producer.enable_idempotence().await;
        }
        let mut partition = context.any_partition(EVENTS);
        if !context.layout.is_fault_free && !app.is_healed() && app.percent(15) {
            start_unload(&context, cluster, &partition);
            app.pause(20 * MS).await;
        }
        if !context.layout.is_fault_free && context.layout.nodes > 1 && app.percent(1) {
            app.pause_owner(app.region_or(cluster), &format!("persistent://{}", log_name(&partition)));
        }
        for _ in 0..app.range(1, 5) {
            producer.push(&partition, &vec![None; 1 + app.index(3)], None);
            if app.percent(20) {
                partition = context.any_partition(EVENTS);
            }
        }
        producer.flush(&[]).await.expect("every error is retried");
        if app.is_healed() {
            return;
        }
        app.pause(2 * SECOND).await;
    }
}

/// A fault: the partition closes while batches are on their way.
fn start_unload(context: &Context, cluster: usize, partition: &Partition) {
    let admin = context.layout.admin(&context.app, context.app.region_or(cluster));
    let path = format!("/admin/v2/persistent/{}/unload", log_name(partition));
    context.app.spawn("kafka unload", async move { _ = admin.request(Method::Put, &path, "").await });
}

/// Writes transactions to several partitions. Some are aborted, time out, or continue after their producer was replaced.
pub(super) async fn transact(context: Context, name: String) {
    let app = &context.app;
    let timeout_ms = context.pick(&[2_000, 15_000]);
    let client = context.client(&name, context.any_cluster(), context.any_release());
    let mut producer = TxnProducer::initialize(client, timeout_ms).await;
    while !app.is_healed() {
        let mut successor = None;
        let transaction = async {
            let txn = producer.begin();
            // A standby gets a wide transaction in part while a narrow one is open.
            let partitions = match context.has_protected_failover().then(|| app.percent(60)) {
                Some(true) => context.partitions(RESULTS),
                Some(false) => vec![context.any_partition(RESULTS)],
                None => (0..app.range(1, 3)).map(|_| context.any_partition(RESULTS)).collect(),
            };
            let lingers = app.percent(if context.has_protected_failover() && partitions.len() == 1 { 80 } else { 15 });
            for partition in partitions {
                producer.send(txn, &partition, &vec![None; 1 + app.index(3)]).await?;
                if app.percent(10) {
                    successor = Some(TxnProducer::initialize(producer.producer.client.successor(), timeout_ms).await);
                }
            }
            app.pause(if lingers { 4 * SECOND } else { 200 * MS }).await;
            producer.end(txn, app.percent(75)).await
        };
        let outcome: Result<(), Code> = Box::pin(transaction).await;
        if let Some(successor) = successor {
            producer = successor;
        } else if outcome.is_err() {
            producer = TxnProducer::initialize(producer.producer.client.successor(), timeout_ms).await;
        }
        app.pause(if context.has_protected_failover() { 100 * MS } else { SECOND }).await;
    }
}

/// Publishes with Pulsar's protocol, for the Kafka consumers. It does not repeat a message that gets no receipt.
pub(super) async fn publish_with_pulsar(context: Context, name: String) {
    let cluster = context.any_cluster();
    while !context.app.is_healed() {
        if let Err(failure) = publish_on_one_connection(&context, cluster).await {
            context.app.set_status(format!("{name}: {failure}"));
            context.app.pause(SECOND).await;
        }
    }
}

async fn publish_on_one_connection(context: &Context, cluster: usize) -> Result<(), Failure> {
    let app = &context.app;
    let partition = context.any_partition(EVENTS);
    let topic = format!("persistent://{}", log_name(&partition));
    let mut connection = Connection::open(app, app.region_or(cluster), &topic).await?;
    let create = |request_id| CommandProducer { topic, request_id, ..CommandProducer::default() };
    let producer_name = match connection.request(create).await?.command {
        Command::ProducerSuccess(success) => success.producer_name,
        other => return Err(unexpected(&other)),
    };
    for sequence_id in (0..).take_while(|_| !app.is_healed()) {
        let number = app.history().kafka.records.len();
        let publish_time = app.wall_ms();
        let record =
            Record { partition: partition.clone(), timestamp: publish_time.cast_signed(), ..Record::default() };
        app.history().kafka.records.push(record);
        let metadata = MessageMetadata {
            producer_name: producer_name.clone(),
            sequence_id,
            publish_time,
            ..MessageMetadata::default()
        };
        let body = wire::payload::build_body(&metadata, value_of(number).as_bytes());
        let mut frame = Vec::new();
        wire::frame::encode_send(&CommandSend { sequence_id, ..CommandSend::default() }, &body, &mut frame);
        connection.send_bytes(frame);
        match connection.response().await?.command {
            Command::SendReceipt(_) => app.history().kafka.records[number].is_acknowledged = true,
            other => return Err(unexpected(&other)),
        }
        app.pause(2 * SECOND).await;
    }
    Ok(())
}
