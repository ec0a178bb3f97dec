//! A channel's publishes until they are durable, with their returns and confirms.

use crate::queues::{ChannelId, ErrorKind, Published, Target};
use crate::v091::content::Publish;
use crate::v091::context::Context;
use crate::v091::exception::{Exception, Result};
use crate::v091::frame::{self, BASIC_PUBLISH, method, short};
use amq_protocol::protocol::basic;
use std::collections::BTreeSet;

/// Publishes are numbered from 1, with or without confirms.
#[derive(Default)]
pub(crate) struct Confirms {
    last: u64,
    /// The last publish before `confirm.select`.
    offset: Option<u64>,
    pending: BTreeSet<u64>,
    /// The delivery tags that the next flush confirms.
    stored: Vec<u64>,
}

impl Confirms {
    pub(crate) fn select(&mut self) {
        self.offset.get_or_insert(self.last);
    }

    pub(crate) fn is_selected(&self) -> bool {
        self.offset.is_some()
    }

    pub(crate) fn pending(&self) -> usize {
        self.pending.len()
    }

    pub(crate) fn publish(&mut self, id: ChannelId, publish: Publish, is_commit: bool, cx: &mut Context<'_>) -> Result {
        self.last += 1;
        let number = id.label as u16;
        let result =
            match cx.host.publish(id, Target::Exchange(&publish.exchange), publish.message, Some(self.last), cx.env) {
                Ok(Published::Routed) => {
                    self.pending.insert(self.last);
                    return Ok(());
                }
                Ok(Published::Unroutable(message)) if publish.is_mandatory => {
                    let [reply_text, exchange, routing_key] =
                        ["NO_ROUTE", &publish.exchange, message.routing_key()].map(short);
                    let returned = method!(Basic, basic::Return { reply_code: 312, reply_text, exchange, routing_key });
                    cx.send_message(number, &message, |out| frame::put_method(out, number, &returned));
                    Ok(())
                }
                Ok(Published::Unroutable(_)) => Ok(()),
                Err(error) if is_commit || matches!(error.kind, ErrorKind::LimitExceeded | ErrorKind::Unavailable) => {
                    Err(error)
                }
                Err(error) => return Err(error.into()),
            };
        self.complete(number, self.last, result, is_commit, cx)
    }

    /// A failure that no `basic.nack` can report is an exception.
    pub(crate) fn complete(
        &mut self,
        channel: u16,
        token: u64,
        result: std::result::Result<(), crate::queues::Error>,
        is_commit: bool,
        cx: &mut Context<'_>,
    ) -> Result {
        self.pending.remove(&token);
        let tag = self.offset.filter(|offset| token > *offset).map(|offset| token - offset);
        match (result, tag) {
            (Ok(()), _) => self.stored.extend(tag),
            (Err(_), Some(delivery_tag)) => {
                cx.send(channel, &method!(Basic, basic::Nack { delivery_tag, multiple: false, requeue: false }));
            }
            (Err(mut error), None) if is_commit => {
                error.text.insert_str(0, "the transaction may be partly committed: ");
                return Err(error.into());
            }
            // The queue was declared to drop such messages.
            (Err(error), None) if error.is_queue_full() => (),
            (Err(error), None) => return Err(Exception::from(error).during(BASIC_PUBLISH)),
        }
        Ok(())
    }

    /// One `basic.ack` covers everything before the oldest pending publish. Later ones do not wait for it.
    pub(crate) fn flush(&mut self, channel: u16, cx: &mut Context<'_>) {
        let Some(offset) = self.offset.filter(|_| !self.stored.is_empty()) else { return };
        let oldest = self.pending.range(offset + 1..).next().map_or(u64::MAX, |token| token - offset);
        let mut stored = std::mem::take(&mut self.stored);
        stored.sort_unstable();
        let (covered, later) = stored.split_at(stored.partition_point(|tag| *tag < oldest));
        let first = covered.last().map(|tag| (*tag, covered.len() > 1));
        for (delivery_tag, multiple) in first.into_iter().chain(later.iter().map(|tag| (*tag, false))) {
            cx.send(channel, &method!(Basic, basic::Ack { delivery_tag, multiple }));
        }
    }
}
