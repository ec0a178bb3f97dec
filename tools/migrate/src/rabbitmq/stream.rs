//! Copies a stream as a partition is copied: each entry is stamped with its offset in the source, so none is stored twice.

use crate::endpoint::TIMEOUT;
use crate::options::RabbitOptions;
use crate::rabbitmq::connection::{Connection, IDLE};
use crate::rabbitmq::queue::Queue;
use crate::rabbitmq::target::{TargetQueue, body_bytes, entry_of};
use crate::reader::{Reader, View};
use crate::source::Context;
use crate::spans::at_offset;
use crate::stamped::Entry;
use crate::target_log::TargetLog;
use crate::writer::Writer;
use amqp::client::{Command, Delivery, StreamStart};
use client::clock;
use client::exit::Failure;
use std::cell::Cell;
use std::time::Duration;

const PREFETCH: u16 = 500;
/// How long the search for the end follows a stream that is still growing.
const SEARCH_TIME: Duration = Duration::from_secs(5);

/// An acknowledgement removes nothing from a stream, and only asks for more.
async fn read(source: &mut Connection, wait: Duration) -> Result<Option<(i64, Delivery)>, Failure> {
    let Some(delivery) = source.delivery(wait).await? else { return Ok(None) };
    if delivery.tag.is_multiple_of(u64::from(PREFETCH / 2)) {
        source.send(&[Command::Ack(delivery.tag)]).await?;
    }
    let Some(offset) = delivery.stream_offset else {
        let cause = delivery.message.err().unwrap_or_else(|| "it has no offset".to_owned());
        return Err(Failure::refused(format!("a message cannot be copied ({cause}); use --exclude")));
    };
    Ok(Some((offset, delivery)))
}

/// AMQP has no request for the last offset.
async fn find_last(context: &Context<'_>, options: &RabbitOptions, queue: &Queue) -> Result<Option<i64>, Failure> {
    let mut source = Connection::open(options).await?;
    source.consume(queue.name(), PREFETCH, Some(StreamStart::LastChunk)).await?;
    let started = clock::now();
    let mut last = None;
    let mut wait = if queue.count.messages > 0 { TIMEOUT } else { IDLE };
    while let Some((offset, _)) = read(&mut source, wait).await? {
        last = Some(offset);
        wait = IDLE;
        if started.elapsed() > SEARCH_TIME {
            context.status.borrow_mut().source_active = true;
            break;
        }
    }
    if last.is_none() && queue.count.messages > 0 {
        return Err(stalled());
    }
    source.close().await.map(|()| last)
}

fn stalled() -> Failure {
    Failure::unreachable("the source has more messages, but delivers none")
}

/// A stream has no identity, so this compares the last copied message with the one at its offset in the source.
async fn check_same_stream(
    context: &Context<'_>,
    options: &RabbitOptions,
    queue: &Queue,
    log: &TargetLog<'_>,
) -> Result<(), Failure> {
    let name = queue.name();
    let copied = log.copied.next.entry.0 - 1;
    let mut source = Connection::open(options).await?;
    source.consume(name, 1, Some(StreamStart::Offset(copied))).await?;
    let (offset, delivery) = read(&mut source, TIMEOUT).await?.ok_or_else(stalled)?;
    source.close().await?;
    // The source has removed the message, and with it all that the copy could skip.
    if offset > copied {
        return Ok(());
    }
    let Some(position) = log.in_sequence.checked_sub(1).and_then(|ordinal| log.spans.position(ordinal)) else {
        context.warn(format!("the copy of stream '{name}' has expired, so a recreated source would not be detected"));
        return Ok(());
    };
    let mut reader = Reader::open(log.target, &log.topic, position, View::Stored, 1).await?;
    let Some((Entry::Pulsar(_, stored), _)) = Entry::decode(reader.next().await?.body) else {
        return Err(Failure::unreachable("the target no longer has the last copied message"));
    };
    let original = entry_of(&delivery, 0)?;
    if stored.payload == original.payload && stored.metadata.properties == original.metadata.properties {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "offset {copied} differs from its copy, so the stream was recreated or is another one; delete it in the target, or \
         choose another namespace with --into"
    )))
}

pub(super) async fn copy(
    context: &Context<'_>,
    options: &RabbitOptions,
    queue: &Queue,
    target: &TargetQueue<'_>,
    is_stopping: &Cell<bool>,
) -> Result<(), Failure> {
    let Some(last) = find_last(context, options, queue).await? else { return Ok(()) };
    let mut log = TargetLog::new(target.endpoint, target.topic.clone());
    log.refresh().await?;
    if (0..=last).contains(&log.copied.next.entry.0.saturating_sub(1)) {
        Box::pin(check_same_stream(context, options, queue, &log)).await?;
    }
    if log.copied.next == at_offset(last + 1) {
        return Ok(());
    }
    target.check_policies(queue).await?;
    let mut writer = Box::pin(Writer::open(&mut log)).await?;
    let mut bytes = target.check_producer().await?;
    let bytes_max = target.stream_bytes_max();
    let mut outcome = Ok(());
    let mut next = writer.sent.next.entry.0.max(0);
    if next > last + 1 {
        return Err(Failure::unreachable("it ends before its copy; if it was recreated, delete it in the target"));
    }
    let mut source = Connection::open(options).await?;
    source.consume(queue.name(), PREFETCH, Some(StreamStart::Offset(next))).await?;
    while next <= last && !is_stopping.get() {
        let (offset, delivery) = read(&mut source, TIMEOUT).await?.ok_or_else(stalled)?;
        bytes = bytes.saturating_add(body_bytes(&delivery));
        if bytes > bytes_max {
            outcome = Err(Failure::refused(format!(
                "the target would remove messages beyond its max-length-bytes of {bytes_max}; raise that with a new policy \
                 in the target"
            )));
            break;
        }
        if offset != writer.sent.messages.cast_signed() && (offset != next || delivery.tag == 1) {
            context.warn(format!(
                "stream '{}' lacks some offsets in the source, so its copy has lower ones",
                queue.name()
            ));
        }
        let entry = Entry::Pulsar(at_offset(offset), Box::new(entry_of(&delivery, writer.sent.messages)?));
        writer.send(&entry, |_| context.count_copied(1, body_bytes(&delivery))).await?;
        next = offset + 1;
    }
    Box::pin(writer.close(&mut log)).await?;
    log.store_checkpoint().await?;
    source.close().await?;
    outcome
}
