//! Table tests: the admin API's data and the expected finding for each cause.

use super::{ConsumePermissions, DispatchState, Evidence, find, of_error};
use crate::finding::Finding;
use crate::finding::Level::{self, Note, Problem, Warning};
use base::TopicName;
use serde_json::{Value, json};

const NOW: u64 = 1_000_000;

fn merge(into: &mut Value, change: &Value) {
    match (into, change) {
        (Value::Object(into), Value::Object(change)) => {
            change.iter().for_each(|(key, value)| merge(into.entry(key).or_insert(Value::Null), value));
        }
        (into, change) => *into = change.clone(),
    }
}

/// Diagnoses a Shared subscription with one ready consumer and ten waiting entries, modified by `change`.
fn diagnose(change: &Value) -> Vec<Finding> {
    let mut all = json!({
        "topic": { "publishers": [{}], "backlogQuotaLimitSize": -1, "subscriptions": {} },
        "sub": { "msgBacklog": 10, "msgBacklogNoDelayed": 10, "isDurable": true, "lastConsumedTimestamp": NOW - 100 },
        "consumer": { "consumerName": "a", "address": "/127.0.0.1:1", "availablePermits": 100 },
        "inside": { "unread": 10, "region": "east" }, "rights": {},
    });
    merge(&mut all, change);
    let mut stats = all["topic"].clone();
    if !all["sub"].is_null() {
        let consumers: Value =
            ["consumer", "second"].iter().map(|key| all[*key].clone()).filter(|one| !one.is_null()).collect();
        stats["subscriptions"]["s"] = all["sub"].clone();
        stats["subscriptions"]["s"]["consumers"] = consumers;
    }
    let inside: Option<DispatchState> = serde_json::from_value(all["inside"].clone()).unwrap();
    let rights: ConsumePermissions = serde_json::from_value(all["rights"].clone()).unwrap();
    let topic = TopicName::parse("acme/orders/t").unwrap();
    let stats = serde_json::from_value(stats).unwrap();
    let denied = all["denied"].as_str().map(str::to_owned);
    find(&Evidence {
        topic: &topic,
        name: "s",
        stats: &stats,
        state: inside.as_ref(),
        permissions: &rights,
        denied,
        now_ms: NOW,
    })
}

fn check(rows: &[(Value, Level, &str, &str)]) {
    for (change, level, code, expected_text) in rows {
        let found = diagnose(change);
        assert_eq!((found[0].level, found[0].code), (*level, *code), "{change}: {found:#?}");
        assert!(found[0].lines().join("\n").contains(expected_text), "{change}: {found:#?}");
        assert!(found.iter().all(|one| one.level < Warning || one.remedy.is_some()), "{found:#?}");
    }
}

#[test]
fn an_open_transaction_is_named_with_the_command_that_aborts_it() {
    let held = |deadline_ms: u64, last_delivery: u64| {
        let txn = json!({ "coordinator": 1, "sequence": 17 });
        let open = json!({ "txn": txn, "owner": "app", "deadline_ms": deadline_ms, "acks": [] });
        let inside = json!({ "unread": 0, "unstable": 10, "openTransaction": open });
        json!({ "inside": inside, "sub": { "lastConsumedTimestamp": last_delivery } })
    };
    check(&[
        (held(NOW + 5000, 0), Problem, "open-transaction", "(1,17) of role app holds back 10 entries"),
        (held(NOW - 1, 0), Problem, "open-transaction", "has timed out"),
        (held(NOW + 5000, NOW - 100), Note, "open-transaction", "abort-transaction -m 1 -l 17"),
    ]);
    assert_eq!(diagnose(&held(NOW, 0)).len(), 1, "the entries were not delivered");
    let oldest = json!([{ "ledger": 7, "entry": 1 }, { "acknowledgedIn": { "coordinator": 1, "sequence": 17 } }]);
    let acked = json!({ "inside": { "unread": 0, "oldest": oldest } });
    check(&[(acked, Warning, "open-transaction", "7:1, is acknowledged in the open transaction (1,17)")]);
}

#[test]
#[rustfmt::skip]
fn causes_of_missing_consumers_are_reported() {
    check(&[
        (json!({ "consumer": null }), Problem, "no-consumer", "the last delivery was 0.1 s ago"),
        (json!({ "sub": null, "topic": { "subscriptions": { "billing": {}, "S": {} } } }), Problem, "no-subscription", "it has S, billing"),
        (json!({ "inside": { "suspended": true }, "consumer": null }), Problem, "suspended", "tenants resume acme"),
        (json!({ "rights": { "refusal": "role 'x' may not; grant it" } }), Problem, "no-right", "what to do: grant it"),
        (json!({ "denied": "you may not; ask", "consumer": null, "inside": null }), Problem, "no-right", "you may not"),
        (json!({ "denied": "you may not; ask", "inside": null }), Warning, "behind", "10 entries"),
        (json!({ "inside": { "paused": true }, "topic": { "home": "west" } }), Problem, "elsewhere", "has the primary region west"),
        (json!({ "consumer": null, "sub": { "isReplicated": true }, "topic": { "home": "west" } }), Problem, "elsewhere", "west"),
        (json!({ "consumer": null, "sub": { "isReplicated": true }, "topic": { "home": "east" } }), Problem, "no-consumer", ""),
        (json!({ "consumer": null, "inside": { "resetting": true } }), Warning, "seeking", "wait"),
    ]);
    let ungranted = diagnose(&json!({ "consumer": null, "rights": { "enforced": true } }));
    assert_eq!((ungranted[0].code, ungranted[1].code), ("no-consumer", "no-right"));
}

#[test]
#[rustfmt::skip]
fn backlog_causes_are_reported_and_slow_differs_from_stuck() {
    let rate = json!([{ "limit": "dispatchRate", "owner": "tenant acme", "value": "5 messages/s", "remedy": "raise it" }]);
    let able = json!({ "consumerName": "b", "availablePermits": 9 });
    check(&[
        (json!({}), Warning, "behind", "it is 10 entries behind"),
        (json!({ "sub": { "isDurable": false } }), Warning, "behind", "this reader"),
        (json!({ "consumer": { "availablePermits": 0 } }), Problem, "no-permits", "a (127.0.0.1:1)"),
        (json!({ "consumer": { "availablePermits": -3 }, "inside": null }), Problem, "no-permits", ""),
        (json!({ "consumer": { "availablePermits": 0, "lastAckedTimestamp": NOW - 5 } }), Warning, "no-permits", ""),
        (json!({ "consumer": { "availablePermits": 0 }, "second": able }), Warning, "no-permits", ""),
        (json!({ "consumer": { "availablePermits": 0 }, "second": able, "sub": { "keySharedMode": "AUTO_SPLIT" } }), Problem, "no-permits", ""),
        (json!({ "consumer": { "availablePermits": 0 }, "second": able, "sub": { "activeConsumerName": "a" } }), Problem, "no-permits", ""),
        (json!({ "consumer": { "availablePermits": 0 }, "second": { "consumerName": "a", "availablePermits": 9 }, "sub": { "activeConsumerName": "a" }, "inside": { "activeAddress": "127.0.0.1:1" } }), Problem, "no-permits", ""),
        (json!({ "consumer": { "blockedConsumerOnUnackedMsgs": true }, "inside": { "unackedMaxPerConsumer": 5 } }), Problem, "unacked-limit", "limit of 5"),
        (json!({ "sub": { "blockedSubscriptionOnUnackedMsgs": true } }), Problem, "unacked-limit", "PerSubscription"),
        (json!({ "sub": { "blockedSubscriptionOnUnackedMsgs": true, "blockedSubscriptionOnAckHoles": true, "ackHoles": 7 } }), Problem, "ack-holes", "7 holes"),
        (json!({ "inside": { "fullConnections": ["127.0.0.1:1"] } }), Problem, "connection-full", "a (127"),
        (json!({ "consumer": { "drainingHashes": [{ "blockedAttempts": 1 }] } }), Problem, "held-key", "that a (127"),
        (json!({ "sub": { "retryingHashesCount": 1, "retryingPositionsCount": 1 } }), Problem, "held-key", "failed on"),
        (json!({ "sub": { "keySharedMode": "STICKY", "msgInReplay": 3 }, "consumer": { "keyHashRangeArrays": [[0, 535]] } }), Problem, "unowned-keys", "65000"),
        (json!({ "inside": { "rates": rate } }), Problem, "quota", "dispatchRate of tenant acme: 5 messages/s"),
        (json!({ "inside": { "rateUsedUp": true } }), Problem, "quota", "explain throttle"),
        (json!({ "inside": { "rates": rate }, "consumer": { "availablePermits": 0 } }), Problem, "no-permits", ""),
        (json!({ "sub": { "msgDelayed": 10 }, "inside": { "unread": 0, "nextDue": NOW + 300_000 } }), Note, "delayed", "due in 5 min"),
        (json!({ "sub": { "msgDelayed": 5 }, "inside": { "delayedFull": true } }), Problem, "delayed", "nothing after them"),
        (json!({ "sub": { "lastConsumedTimestamp": 1 } }), Problem, "storage", "doctor"),
        (json!({ "inside": { "unread": 0, "oldest": [{ "ledger": 7, "entry": 1 }, { "consumer": "a" }] } }), Warning, "unacked", "7:1, was delivered to a"),
        (json!({ "inside": { "unread": 0, "someKeysOnly": true } }), Note, "unowned-keys", "some key ranges"),
    ]);
}

#[test]
#[rustfmt::skip]
fn causes_of_an_idle_subscription_are_reported() {
    let idle = |mut more: Value| {
        merge(&mut more, &json!({ "sub": { "msgBacklog": 0 } }));
        more
    };
    let filter = |passed: u64| json!({ "sub": { "subscriptionProperties": { "jms.selector": "a = 1" }, "filterRejectedMsgCount": 4, "filterAcceptedMsgCount": passed } });
    let link = |state: &str| json!({ "topic": { "replication": { "west": { "replicatorState": state } } } });
    check(&[
        (idle(json!({})), Level::Ok, "caught-up", "nothing waits"),
        (idle(json!({ "topic": { "publishers": [] } })), Note, "no-producer", "never"),
        (idle(json!({ "inside": { "terminated": true }, "consumer": null })), Note, "terminated", ""),
        (idle(filter(0)), Problem, "filter", "`a = 1` has rejected 4 messages"),
        (idle(filter(1)), Note, "filter", ""),
        (idle(json!({ "sub": { "totalMsgExpired": 2 } })), Warning, "expired", "TTL"),
        (idle(json!({ "sub": { "msgDropRate": 1.0, "msgDropCounter": 3, "msgDropReasons": { "noPermits": 3 } } })), Warning, "dropped", "noPermits 3"),
        (idle(json!({ "sub": { "activeConsumerName": "a" }, "second": { "consumerName": "b" } })), Note, "standby", "nothing goes to b"),
        (idle(json!({ "topic": { "backlogSize": 9, "backlogQuotaLimitSize": 9, "subscriptions": { "slow": { "backlogSize": 9 } } } })), Problem, "backlog-quota", "slow"),
        (idle(json!({ "topic": { "publishingHeld": "west lacks 3" } })), Warning, "publishing-held", "west lacks 3"),
        (idle(link("DISCONNECTED")), Warning, "region-cut", "west"),
        (idle(link("TERMINATED")), Level::Ok, "caught-up", ""),
    ]);
}

#[test]
fn stats_errors_become_findings_except_for_authentication() {
    let topic = TopicName::parse("acme/orders/t").unwrap();
    let code = |status, reason| of_error(&topic, status, reason).map(|found| found.code);
    assert_eq!(code(403, "role 'a' may not: tenant acme is suspended; resume"), Some("suspended"));
    assert_eq!(code(403, "role 'a' may not; grant"), Some("no-right"));
    assert_eq!([code(404, ""), code(503, ""), code(401, "")], [Some("no-topic"), Some("unavailable"), None]);
}
