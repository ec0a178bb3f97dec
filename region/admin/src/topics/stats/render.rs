//! Stats in Pulsar's JSON format: no null fields, and -1 for values that are absent or not requested.
//!
//! **Out of scope**  The node-to-node stats format, which older nodes also read (`api::stats`).

use crate::handler::call::Call;
use api::stats::{BacklogAgeScope, InternalStats, TopicStats, iso_time};
use ledger::{LedgerMetadata, LedgerState};
use serde_json::{Value, json};

/// Options from the query. Backlogs are always precise.
#[derive(Clone, Copy)]
pub(crate) struct StatsOptions {
    pub dated: BacklogAgeScope,
    pub per_partition: bool,
    backlog_sizes: bool,
    publishers: bool,
    consumers: bool,
}

impl StatsOptions {
    /// The options for an empty query.
    pub(crate) const DEFAULT: Self = Self {
        dated: BacklogAgeScope::Slowest,
        per_partition: true,
        backlog_sizes: true,
        publishers: true,
        consumers: true,
    };

    pub(super) fn of(call: &Call) -> Self {
        let unless_denied =
            |name: &str| call.query_param(name).is_none_or(|value| !value.eq_ignore_ascii_case("false"));
        Self {
            dated: if call.flag("getEarliestTimeInBacklog") { BacklogAgeScope::Each } else { BacklogAgeScope::Slowest },
            per_partition: unless_denied("perPartition"),
            backlog_sizes: unless_denied("subscriptionBacklogSize"),
            publishers: !call.flag("excludePublishers"),
            consumers: !call.flag("excludeConsumers"),
        }
    }
}

pub(crate) fn topic(stats: &TopicStats, options: StatsOptions) -> Value {
    let mut shown = json!(stats);
    if !options.publishers {
        shown["publishers"] = json!([]);
    }
    for (name, own) in &stats.subscriptions {
        let sub = &mut shown["subscriptions"][name];
        sub["type"] = own.sub_type.as_deref().unwrap_or("None").into();
        let has_log = own.dropped.is_none();
        if has_log && !options.backlog_sizes {
            sub["backlogSize"] = json!(-1);
        }
        if has_log && options.dated == BacklogAgeScope::Each && own.backlog.msg_backlog == 0 {
            sub["earliestMsgPublishTimeInBacklog"] = json!(-1);
        }
        for (index, consumer) in own.consumers.iter().enumerate() {
            sub["consumers"][index]["lastAckedTime"] = iso_time(consumer.last_acked_timestamp).into();
            sub["consumers"][index]["lastConsumedTime"] = iso_time(consumer.last_consumed_timestamp).into();
        }
        if !options.consumers {
            sub["consumers"] = json!([]);
        }
    }
    drop_empty_strings(&mut shown);
    drop_nulls(&mut shown);
    shown
}

pub(crate) fn internal(stats: &InternalStats) -> Value {
    let mut shown = json!(stats);
    drop_empty_strings(&mut shown);
    drop_nulls(&mut shown);
    shown
}

/// In BookKeeper's notation, with node ids as bookie ids.
pub(super) fn ledger(record: &LedgerMetadata) -> String {
    let state = match record.state {
        LedgerState::Open => "OPEN".to_owned(),
        LedgerState::InRecovery => "IN_RECOVERY".to_owned(),
        LedgerState::Closed { last_entry, length } => format!("CLOSED, length={length}, lastEntryId={last_entry}"),
    };
    if record.fragments.iter().flat_map(|fragment| &fragment.bookies).any(|node| node.is_journal()) {
        return format!("LedgerMetadata{{storageClass=object, state={state}, ctime={}}}", record.created_ms);
    }
    let ensembles = record.fragments.iter().map(|fragment| {
        let nodes: Vec<u64> = fragment.bookies.iter().map(|node| node.0).collect();
        format!("{}={nodes:?}", fragment.first_entry)
    });
    format!(
        "LedgerMetadata{{ensembleSize={}, writeQuorumSize={}, ackQuorumSize={}, state={state}, ctime={}, ensembles={{{}}}}}",
        record.replication.ensemble(),
        record.replication.write_quorum(),
        record.replication.ack_quorum(),
        record.created_ms,
        ensembles.collect::<Vec<_>>().join(", ")
    )
}

/// Top level only: nested objects contain user strings, which may be empty.
fn drop_empty_strings(value: &mut Value) {
    if let Value::Object(fields) = value {
        fields.retain(|_, field| field.as_str() != Some(""));
    }
}

fn drop_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(drop_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(drop_nulls),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => (),
    }
}
