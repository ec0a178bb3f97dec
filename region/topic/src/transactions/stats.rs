//! The transactions of a topic, for the admin API.

use crate::TopicEnv;
use crate::call::reply::reply;
use crate::log::TopicLog;
use crate::subscriptions::Subscriptions;
use api::admin_command::AdminReply;
use api::io::AdminId;
use api::txn::{OpenTxn, ParticipantStats, PendingAcks};

/// Individual acknowledgements listed per transaction and subscription.
const LISTED_MAX: usize = 1_000;

pub(crate) fn respond(id: AdminId, log: &TopicLog, subs: &Subscriptions, env: &mut TopicEnv<'_>) {
    let describe = |txn| {
        let acks = log.txns().acks().of(txn).filter_map(|(cursor, up_to, each)| {
            Some(PendingAcks {
                subscription: subs.of_cursor(log.ledger(), cursor)?.name().clone(),
                cumulative: up_to.map(|ack| ack.position),
                individual: each.iter().take(LISTED_MAX).copied().collect(),
            })
        });
        Some(OpenTxn { acks: acks.collect(), ..log.txns().describe(txn)? })
    };
    let open = log.txns().open().filter_map(describe).collect();
    let stats = ParticipantStats { stable: log.stable_position(), open, aborted: log.txns().totals().aborted };
    reply(env.out, id, AdminReply::Participant(Box::new(stats)));
}
