//! Attaching the offloaded ledgers of another region.

use super::fixture::{Fixture, TestResponse, options};
use crate::Method::{Get, Post, Put};
use base::{EntryData, LedgerId, RegionId};
use bytes::{Bytes, BytesMut};
use context::ledger_counter::FLOOR_SINCE_MS;
use context::{BrokerOptions, OffloadOptions};
use entry::plain;
use meta_api::{MetaRequest, MetaResponse};
use offload::format::Section;
use offload::{LedgerDescription, Location, StoreRequest, StoreResponse, TopicDescription, Upload, keys};
use serde_json::{Value, json};
use std::time::Duration;
use wire::stored::{EntryFormat, StoredHead};

const TOPIC: &str = "/admin/v2/persistent/acme/orders/t";
const NOW_MS: u64 = FLOOR_SINCE_MS + 4_000_000;

fn region() -> Fixture {
    let offload = OffloadOptions {
        driver: "aws-s3".to_owned(),
        bucket: "cold".to_owned(),
        prefix: String::new(),
        allowed: vec!["shared/{tenant}".to_owned()],
        threshold_bytes: None,
        threshold_age: None,
        deletion_lag: Duration::ZERO,
        early_percent: 0,
        flush_interval: Duration::from_millis(250),
        journal_age: Duration::from_secs(300),
        unclean_recovery: false,
    };
    let mut fixture = Fixture::with(BrokerOptions { offload: Some(offload), ..options() }).seed();
    fixture.now.wall_ms = NOW_MS;
    retention(&mut fixture, -1, -1);
    fixture
}

fn retention(fixture: &mut Fixture, minutes: i64, megabytes: i64) {
    let policy = json!({ "retentionTimeInMinutes": minutes, "retentionSizeInMB": megabytes });
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/retention", &policy.to_string());
}

fn entry(index: u64) -> EntryData {
    let head = StoredHead { format: EntryFormat::Plain, broker_timestamp_ms: NOW_MS, index, messages: 1, origin: None };
    let mut bytes = BytesMut::new();
    head.encode(&mut bytes);
    let header = plain::Header { producer: "p", sequence_id: index, publish_time_ms: NOW_MS };
    EntryData::new(bytes.freeze(), plain::encode(header, &[plain::Record { key: None, value: Some(b"value") }]))
}

/// Offloads the `number`-th ledger of a region, with three entries of which the second is aborted.
fn offloaded(fixture: &mut Fixture, region: u8, number: u64) -> Value {
    let ledger = LedgerId::compose(RegionId(region), 1_000 + number);
    let description = LedgerDescription {
        log: "/ml/acme/orders/persistent/t".to_owned(),
        ledger,
        previous: number.checked_sub(1).map(|before| LedgerId::compose(RegionId(region), 1_000 + before)),
        entries: 3,
        bytes: 100,
        closed_ms: NOW_MS - 1_000 + number,
        first_index: Some(3 * number),
        topic: TopicDescription { created_ms: 7, aborted: vec![(1, 1)], ..TopicDescription::default() },
        ..LedgerDescription::default()
    };
    let upload = Upload { bucket: "cold".to_owned(), name: format!("lost/acme/orders/{ledger}"), parts: 1 };
    let entries = (3 * number..3 * number + 3).map(entry).collect();
    let sections = vec![Section { description: description.clone(), first_entry: 0, entries }];
    let written = fixture.storage.objects.execute(&StoreRequest::Write { upload: upload.clone(), part: 0, sections });
    let Ok(StoreResponse::Written(extents)) = written else { panic!("{written:?}") };
    json!({ "description": description, "location": Location { ledger, upload, extents, is_borrowed: true } })
}

fn history(fixture: &mut Fixture, region: u8, numbers: std::ops::Range<u64>) -> Value {
    json!({ "ledgers": numbers.map(|number| offloaded(fixture, region, number)).collect::<Vec<_>>() })
}

fn attach(fixture: &mut Fixture, body: &Value) -> TestResponse {
    fixture.exec(Post, &format!("{TOPIC}/restore"), &body.to_string())
}

/// The new ledgers, and whether they keep their ids.
fn attached(fixture: &mut Fixture, body: &Value) -> (u64, bool) {
    let response = attach(fixture, body);
    assert_eq!(response.status, 200, "{}", response.body);
    (response.json()["ledgers"].as_u64().unwrap(), response.json()["keepsIds"] == true)
}

fn ledgers(fixture: &mut Fixture) -> Vec<LedgerId> {
    let stats = fixture.exec(Get, &format!("{TOPIC}/internalStats"), "").json();
    stats["ledgers"].as_array().unwrap().iter().map(|one| LedgerId(one["ledgerId"].as_u64().unwrap())).collect()
}

fn exists(fixture: &mut Fixture, key: String) -> bool {
    matches!(fixture.meta.apply(&MetaRequest::Get { key }).0, MetaResponse::Value(Some(_)))
}

#[test]
fn a_long_history_is_attached_in_parts_to_a_loaded_topic_and_only_once() {
    let mut fixture = region();
    fixture.ok(Put, TOPIC, "");
    fixture.ok(Put, &format!("{TOPIC}/subscription/s"), "");
    for numbers in [0..200, 200..400, 350..550] {
        let new = if numbers.start == 350 { 150 } else { 200 };
        let body = history(&mut fixture, 1, numbers);
        assert_eq!(attached(&mut fixture, &body), (new, true));
        assert_eq!(attached(&mut fixture, &body).0, 0);
    }
    let ids = ledgers(&mut fixture);
    assert_eq!(ids, Vec::from_iter((1_000..1_550).map(|counter| LedgerId::compose(RegionId(1), counter))));
    let read =
        |fixture: &mut Fixture, entry| fixture.exec(Get, &format!("{TOPIC}/ledger/{}/entry/{entry}", ids[9]), "");
    assert_eq!(read(&mut fixture, 0).status, 200);
    assert!(read(&mut fixture, 1).reason().contains("aborted transaction"));
    let found = fixture.exec(Get, &format!("{TOPIC}/getMessageIdByIndex?index=902"), "").json();
    assert_eq!((&found["ledgerId"], &found["entryId"]), (&json!(ids[300]), &json!(2)));
}

#[test]
fn the_entries_of_an_exact_copy_keep_their_positions() {
    let mut fixture = region();
    let copied = LedgerId::compose(RegionId(2), 5).with_tenure(base::Tenure(32));
    let mut body = history(&mut fixture, 1, 0..2);
    for (part, first) in [0, 3].into_iter().enumerate() {
        body["ledgers"][part]["description"]["first"] = json!(base::Position::new(copied, first));
    }
    assert_eq!(attached(&mut fixture, &body), (2, true));
    assert_eq!(attached(&mut fixture, &body), (0, true));
    assert_eq!(ledgers(&mut fixture), [copied]);
    let is_shown = |entry| fixture.exec(Get, &format!("{TOPIC}/ledger/{copied}/entry/{entry}"), "").status == 200;
    assert_eq!([0, 1, 2, 3, 4, 5].map(is_shown), [true, false, true, true, false, true]);

    let renumbered = history(&mut fixture, 3, 2..3);
    assert_eq!(attached(&mut fixture, &renumbered), (1, false));
    assert!(matches!(ledgers(&mut fixture)[..], [first, second] if first == copied && second > first));
}

#[test]
fn i4_a_ledger_of_which_the_source_has_more_than_its_copy_is_refused() {
    for source_region in [1, 2] {
        let mut fixture = region();
        let mut body = history(&mut fixture, source_region, 0..2);
        let loss =
            base::Loss::new(base::LossKind::Messages, LedgerId::compose(RegionId(source_region), 1_000), &(0..1));
        body["ledgers"][0]["description"]["lost"] = json!([base::Loss { recorded_ms: Some(1), ..loss }]);
        assert_eq!(attached(&mut fixture, &body), (2, source_region == 1));
        assert_eq!(attached(&mut fixture, &body).0, 0);

        body["dryRun"] = json!(true);
        body["ledgers"][1]["location"] = Value::Null;
        for (field, value) in [
            ("/ledgers/1/description/entries", json!(4)),
            ("/ledgers/0/description/topic/aborted", json!([])),
            ("/ledgers/0/description/lost", json!([])),
        ] {
            let mut changed = body.clone();
            *changed.pointer_mut(field).unwrap() = value;
            assert!(attach(&mut fixture, &changed).reason().contains("the source has messages"), "{field}");
        }
    }
}

#[test]
fn a_ledger_that_an_earlier_restore_has_left_out_is_refused() {
    let mut fixture = region();
    for numbers in [2..4, 6..8] {
        let body = history(&mut fixture, 1, numbers);
        assert_eq!(attached(&mut fixture, &body).0, 2);
    }
    let statuses = (0..9).map(|number| {
        let body = history(&mut fixture, 1, number..number + 1);
        attach(&mut fixture, &body).status
    });
    assert_eq!(statuses.collect::<Vec<_>>(), [409, 409, 200, 200, 409, 409, 200, 200, 200]);
}

#[test]
fn i1_ids_of_another_region_number_or_that_may_be_in_use_are_replaced() {
    let own = |counter| LedgerId::compose(RegionId(1), counter);
    for (region_number, number, taken) in [(2, 0, None), (1, 999_500, None), (1, 0, Some(keys::deleted(own(1_000))))] {
        let mut fixture = region();
        taken.into_iter().for_each(|key| fixture.put(key, Bytes::new()));
        let body = history(&mut fixture, region_number, number..number + 1);
        assert_eq!(attached(&mut fixture, &body), (1, false));
        let ids = ledgers(&mut fixture);
        assert!(ids.len() == 1 && ids[0] >= own(1_000_000) && ids[0].region() == RegionId(1), "{ids:?}");
        assert_eq!(fixture.exec(Get, &format!("{TOPIC}/ledger/{}/entry/2", ids[0]), "").status, 200);
        assert_eq!(attached(&mut fixture, &body).0, 0);
    }
}

#[test]
fn i2_a_revived_intent_is_withdrawn_and_objects_that_are_being_deleted_are_refused() {
    let mut fixture = region();
    let mut body = history(&mut fixture, 1, 0..1);
    body["ledgers"][0]["location"]["is_borrowed"] = json!(false);
    let Location { upload, ledger, .. } = serde_json::from_value(body["ledgers"][0]["location"].clone()).unwrap();
    fixture.put(keys::pending(&upload), Bytes::new());
    fixture.put(keys::garbage(&upload), Bytes::new());
    assert!(attach(&mut fixture, &body).reason().contains("is deleting them"));
    fixture.delete(keys::garbage(&upload));
    assert_eq!(attached(&mut fixture, &body), (1, true));
    assert!(!exists(&mut fixture, keys::pending(&upload)) && exists(&mut fixture, keys::reference(&upload, ledger)));
}

#[test]
fn a_retention_that_would_trim_the_history_is_reported_and_refused() {
    for (minutes, megabytes, would_trim) in [(0, 0, true), (1_440, -1, true), (-1, 5, true), (1_500, 6, false)] {
        let mut fixture = region();
        retention(&mut fixture, minutes, megabytes);
        let mut body = history(&mut fixture, 1, 0..1);
        body["dryRun"] = json!(true);
        body["totalBytes"] = json!(5 << 20);
        assert_eq!(attach(&mut fixture, &body).json()["wouldTrim"], would_trim);
        assert_eq!(fixture.exec(Get, &format!("{TOPIC}/stats"), "").status, 404, "a dry run creates nothing");
        body["dryRun"] = json!(false);
        assert_eq!(attach(&mut fixture, &body).status, if would_trim { 412 } else { 200 });
    }
}

#[test]
fn what_the_region_may_not_or_cannot_read_is_refused() {
    let mut fixture = region();
    let body = history(&mut fixture, 1, 0..2);
    for (path, value, reason) in [
        ("location/upload/bucket", json!("other"), "add the bucket to [offload] allowed"),
        ("location/upload/bucket", json!("shared"), "add the bucket to [offload] allowed"),
        ("location/upload/name", json!("../acme/orders/1"), "may not use"),
        ("location/upload/name", json!("lost/globex/orders/1"), "is not a complete ledger"),
        ("location/upload/name", json!("lost/acme/orders/gone"), "does not exist"),
        ("description/entries", json!(4), "is not a complete ledger"),
        ("description/topic/aborted", json!([[2, 3]]), "is not a complete ledger"),
        ("description/ledger", json!(1), "oldest first"),
        ("description/key", json!({ "version": 1, "salt": 1 }), "import-key acme"),
    ] {
        let mut body = body.clone();
        *body.pointer_mut(&format!("/ledgers/1/{path}")).unwrap() = value;
        let response = attach(&mut fixture, &body);
        assert!(response.status == 412 && response.reason().contains(reason), "{path}: {}", response.body);
    }
    assert_eq!(attached(&mut fixture, &body).0, 2);
    let mut other = history(&mut fixture, 1, 5..6);
    other["ledgers"][0]["description"]["topic"]["created_ms"] = json!(8);
    assert!(attach(&mut fixture, &other).reason().contains("has other messages"));
}

#[test]
fn recorded_losses_are_restored_also_at_the_end_of_the_history() {
    let mut fixture = region();
    let mut body = history(&mut fixture, 1, 0..2);
    let ledger = LedgerId::compose(RegionId(1), 1_001);
    let lost = base::Loss::new(base::LossKind::Messages, ledger, &(1..3));
    let mut description: LedgerDescription = serde_json::from_value(body["ledgers"][1]["description"].take()).unwrap();
    description.lost = vec![base::Loss { recorded_ms: Some(NOW_MS), ..lost }];
    description.topic.aborted.clear();
    let upload = Upload { bucket: "cold".to_owned(), name: "lost/acme/orders/fillers".to_owned(), parts: 1 };
    let entries = vec![entry(3), EntryData::filler(), EntryData::filler()];
    let sections = vec![Section { description: description.clone(), first_entry: 0, entries }];
    let written = fixture.storage.objects.execute(&StoreRequest::Write { upload: upload.clone(), part: 0, sections });
    let Ok(StoreResponse::Written(extents)) = written else { panic!("{written:?}") };
    body["ledgers"][1] =
        json!({ "description": description, "location": Location { ledger, upload, extents, is_borrowed: true } });

    assert_eq!(attached(&mut fixture, &body), (2, true));
    let last = fixture.exec(Get, &format!("{TOPIC}/lastMessageId"), "").json();
    assert_eq!((last["ledgerId"].as_u64(), last["entryId"].as_u64()), (Some(ledger.0), Some(0)), "{last}");
    let log = managed::ManagedRecord::read(&fixture.meta.get("/ml/acme/orders/persistent/t").unwrap().value).unwrap();
    assert_eq!((log.losses(), log.next_index), (&description.lost[..], 3 + (1 << 32)));
}

#[test]
fn i1_ids_that_are_ahead_of_the_clock_are_kept_and_never_handed_out() {
    let mut fixture = region();
    let mut body = history(&mut fixture, 1, 999_500..999_501);
    body["highestCounter"] = json!(1_002_000);
    assert_eq!(attached(&mut fixture, &body), (1, true));
    let counter = context::ledger_counter::value_of(fixture.meta.get(tenancy::keys::LEDGER_COUNTER));
    assert!(counter > Some(1_002_000), "{counter:?}");
}

#[test]
fn a_loss_outside_the_restored_ledgers_is_recorded_under_an_id_that_is_not_used_again() {
    for (region_number, keeps_ids) in [(1, true), (2, false)] {
        let mut fixture = region();
        let mut body = history(&mut fixture, region_number, 0..1);
        let absent = LedgerId::compose(RegionId(region_number), 1_001);
        let source = managed::SourceLog {
            created_ms: 7,
            trimmed: base::Position::EARLIEST,
            trimmed_address: None,
            freed: base::Position::EARLIEST,
            next_index: 3 + (1 << 32),
            sets: Vec::new(),
            lost: vec![base::Loss::new(base::LossKind::Messages, absent, &(0..u64::MAX))],
        };
        body["rest"] = json!({ "log": source, "partitions": 0, "properties": {}, "runs": [] });
        assert_eq!(attached(&mut fixture, &body), (1, keeps_ids));

        let expected = if keeps_ids { (absent, 0) } else { (ledgers(&mut fixture)[0], 3) };
        let log =
            managed::ManagedRecord::read(&fixture.meta.get("/ml/acme/orders/persistent/t").unwrap().value).unwrap();
        assert_eq!(Vec::from_iter(log.losses().iter().map(|loss| (loss.ledger, loss.first_entry))), [expected]);
        assert_eq!(log.next_index, source.next_index);
    }
}

#[test]
fn a_copy_needs_every_entry_that_is_not_lost_and_leaves_an_intent() {
    use offload::journal::{Copied, CopyRequest, CopyTarget, Directory, Flush, FlushSection};
    let mut fixture = region();
    let ledger = LedgerId::compose(RegionId(1), 1_000);
    let upload = Upload { bucket: "cold".to_owned(), name: "lost/.journal/1/flush".to_owned(), parts: 1 };
    let sections = vec![FlushSection { ledger, first_entry: 0, entries: vec![entry(0), entry(1)] }.into()];
    let flush = StoreRequest::Journal(offload::JournalRequest::Flush(Flush::new(upload.clone(), sections)));
    fixture.storage.objects.execute(&flush).unwrap();
    let object = &fixture.storage.objects.objects[&(upload.bucket.clone(), upload.key(0))];
    let pieces = Directory::decode(object).unwrap().pieces().map(|(_, piece)| piece).collect();
    let log = "/ml/acme/orders/persistent/t".to_owned();
    let description = LedgerDescription { log, ledger, entries: 3, ..LedgerDescription::default() };
    let mut request = CopyRequest::new(&description, 0..3, pieces, CopyTarget::FirstPart { parts: 1 });
    let mut copy =
        |request: &CopyRequest| fixture.exec(Post, &format!("{TOPIC}/restore/copy"), &json!(request).to_string());

    assert!(copy(&request).reason().contains("no piece has entry 2"));
    let mut elsewhere = request.clone();
    elsewhere.pieces[0].upload.bucket = "other".to_owned();
    assert!(copy(&elsewhere).reason().contains("may not use"));
    request.description.lost = vec![base::Loss::new(base::LossKind::Messages, ledger, &(2..3))];
    let Copied::Part { upload, extent } = serde_json::from_value(copy(&request).json()).unwrap() else { panic!() };
    assert!(upload.directory().ends_with("/acme/orders/") && extent.entries == 3, "{upload:?}");
    assert!(exists(&mut fixture, keys::pending(&upload)));
}

#[test]
fn a_restored_setting_belongs_to_this_region_and_replaces_nothing() {
    use base64::Engine;
    let mut fixture = region();
    let mut restore = |key: &str, value: Value| {
        let value = base64::engine::general_purpose::STANDARD.encode(value.to_string());
        let body = json!({ "source": "lost", "key": key, "value": value });
        let response = fixture.exec(Post, "/admin/v2/meridian/restore-setting", &body.to_string());
        if response.status == 200 { response.json()["state"].to_string() } else { response.status.to_string() }
    };
    let policies = json!({ "policies": { "replication_clusters": ["lost", "far"], "message_ttl_in_seconds": 60 } });
    assert_eq!(restore("/namespaces/bank/vault", policies.clone()), "404");
    assert_eq!(restore("/tenants/bank", json!({ "allowedClusters": ["lost", "far"] })), r#""restored""#);
    for (key, state) in [("bank/vault", r#""restored""#), ("bank/vault", r#""same""#), ("acme/orders", r#""kept""#)] {
        assert_eq!(restore(&format!("/namespaces/{key}"), policies.clone()), state);
    }
    for key in ["/users/bank/eve", "/ml/bank/vault/persistent/t", "/secrets/internal-tokens"] {
        assert_eq!(restore(key, json!({})), "412");
    }
    let restored = fixture.exec(Get, "/admin/v2/namespaces/bank/vault", "").json();
    assert_eq!(
        (&restored["replication_clusters"], &restored["message_ttl_in_seconds"]),
        (&json!([options().region_name]), &json!(60))
    );
}
