//! Backs up one log: a snapshot for its acknowledgements, a second one for its end, and a reader for its stored entries.

use super::snapshot::Snapshot;
use super::{ORIGINAL, SUBSCRIPTION};
use crate::apps::connection::{Connection, Failure, flags, retry, unexpected};
use crate::apps::rest::Admin;
use crate::queue::SECOND;
use api::request::{BACKUP_READER, STORED_FORMAT};
use base::Position;
use bytes::Bytes;
use entry::with_head;
use wire::commands::{message_id, position};
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandFlow, CommandSubscribe};

pub(super) struct Backup {
    pub(super) bodies: Vec<Bytes>,
    /// Whether the subscription had acknowledged each entry.
    pub(super) acknowledged: Vec<bool>,
    /// When the second snapshot arrived.
    pub(super) cut_step: u64,
}

pub(super) async fn back_up(admin: &Admin) -> Backup {
    let app = &admin.app;
    let first = retry(app, async || Snapshot::take(admin, ORIGINAL).await).await;
    let after_transactions = async || {
        let second = Snapshot::take(admin, ORIGINAL).await?;
        let is_stable = first.positions().last().is_none_or(|end| second.is_stable(*end));
        is_stable.then_some(second).ok_or_else(|| "a transaction of the first snapshot is open".to_owned())
    };
    let second = retry(app, after_transactions).await;
    let cut_step = app.step();

    let mut wanted = second.positions();
    wanted.retain(|entry| second.is_stable(*entry) && !second.is_aborted(*entry));
    let mut bodies = Vec::new();
    retry(app, async || read(admin, &wanted[bodies.len()..], &mut bodies).await).await;
    let acknowledged = wanted.iter().map(|entry| first.is_acknowledged(SUBSCRIPTION, *entry)).collect();
    Backup { bodies, acknowledged, cut_step }
}

/// Appends the bodies of these entries.
async fn read(admin: &Admin, wanted: &[Position], bodies: &mut Vec<Bytes>) -> Result<(), Failure> {
    let (app, Some(start)) = (&admin.app, wanted.first()) else { return Ok(()) };
    let mut connection = Connection::open(app, admin.region, ORIGINAL).await?;
    let subscribe = |request_id| CommandSubscribe {
        topic: ORIGINAL.to_owned(),
        subscription: format!("meridian-backup-{}", app.step()),
        consumer_id: 1,
        request_id,
        durable: Some(false),
        start_message_id: Some(message_id(*start)),
        metadata: flags(&[STORED_FORMAT, with_head::CONSUMER_KEY, BACKUP_READER]),
        ..CommandSubscribe::default()
    };
    connection.request(subscribe).await?;
    connection.send(CommandFlow { consumer_id: 1, message_permits: 10_000 });
    for next in wanted {
        let frame =
            connection.message(app.now() + 5 * SECOND).await?.ok_or_else(|| format!("{next} was not delivered"))?;
        match (&frame.command, frame.body.as_ref().and_then(with_head::split)) {
            (Command::Message(message), Some((_, _, body))) if position(&message.message_id) == *next => {
                bodies.push(body)
            }
            (other, _) => {
                app.history().invalid.push(format!("a backup got {other:?} instead of {next} with its head"));
                return Err(unexpected(other));
            }
        }
    }
    Ok(())
}
