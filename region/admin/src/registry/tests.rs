//! Requests against a list of records, and random histories of two regions.

use super::*;
use base::Rng;
use std::collections::BTreeMap;

#[derive(Default)]
struct Region {
    number: u64,
    records: BTreeMap<u64, Bytes>,
    /// How many obsolete records a write erases.
    erases: usize,
    registry: Registry,
}

fn snapshot(records: &BTreeMap<u64, Bytes>, registry: &Registry) -> Snapshot {
    let stamp = |number: &u64| Rng::new(*number).next_u64();
    let unseen = records.iter().filter(|(number, _)| Some(**number) > registry.last_record());
    Snapshot {
        records: unseen
            .map(|(number, bytes)| StoredRecord { number: *number, stamp: stamp(number), bytes: bytes.clone() })
            .collect(),
        count: records.len(),
        digest: records.keys().map(stamp).fold(0, u64::wrapping_add),
        topic: None,
    }
}

impl Region {
    /// Checks I2.
    fn handle(&mut self, request: &Request) -> Outcome {
        let run = |registry: &mut Registry| handle(registry, &snapshot(&self.records, registry), request);
        let outcome = run(&mut self.registry).or_else(|| run(&mut self.registry));
        assert_eq!(format!("{outcome:?}"), format!("{:?}", run(&mut Registry::default())));
        outcome.unwrap()
    }

    /// `target` is `SUBJECT[/VERSION][?FLAG]`, or an id.
    fn call(&mut self, endpoint: Endpoint, target: &str, body: &Value) -> Result<Value, u16> {
        let (path, flag) = target.split_once('?').unwrap_or((target, ""));
        let (subject, version) = path.split_once('/').unwrap_or((path, ""));
        let query = [(flag.into(), "true".into())].into();
        let body = body.to_string().into();
        let request = Request {
            endpoint,
            subject: subject.into(),
            version: version.into(),
            id: path.into(),
            query,
            body,
            ..Request::default()
        };
        let outcome = self.handle(&request);
        for record in outcome.records {
            let last = self.records.keys().next_back().unwrap_or(&0);
            self.records.insert((last / 10 + 1) * 10 + self.number, record);
            outcome.obsolete.iter().take(self.erases).for_each(|number| drop(self.records.remove(number)));
        }
        outcome.response.map(|text| serde_json::from_str(&text).unwrap()).map_err(|error| error.code)
    }

    fn export(&mut self) -> Value {
        self.call(Endpoint::Export, "", &Value::Null).unwrap()
    }
}

fn record(fields: &Value) -> Value {
    json!({ "schema": json!({ "type": "record", "name": "R", "fields": fields }).to_string() })
}

fn random_request(rng: &mut Rng) -> (Endpoint, String, Value) {
    let subject = rng.below(2);
    let flag = if rng.one_in(2) { "?permanent" } else { "" };
    match rng.below(8) {
        0 => (Endpoint::DeleteSubject, format!("{subject}{flag}"), Value::Null),
        1 | 2 => (Endpoint::DeleteVersion, format!("{subject}/{}{flag}", rng.below(6)), Value::Null),
        3 => (Endpoint::SetConfig, subject.to_string(), json!({ "compatibility": rng.pick(&settings::LEVELS) })),
        _ => (
            Endpoint::Register,
            subject.to_string(),
            record(&json!([{ "name": format!("f{}", rng.below(5)), "type": "int", "default": 0 }])),
        ),
    }
}

#[test]
fn erasing_obsolete_records_and_restoring_change_no_response() {
    for seed in 0..40 {
        let mut rng = Rng::new(seed);
        let mut whole = Region::default();
        let mut erased = Region::default();
        for _ in 0..80 {
            let (endpoint, target, body) = random_request(&mut rng);
            erased.erases = rng.below(3) as usize;
            assert_eq!(erased.call(endpoint, &target, &body), whole.call(endpoint, &target, &body), "seed {seed}");
            assert_eq!(erased.export(), whole.export(), "seed {seed}");
            if rng.one_in(40) {
                let backup = std::mem::take(&mut erased).export();
                erased.call(Endpoint::Import, "", &backup).unwrap();
            }
        }
    }
}

#[test]
fn an_id_has_one_meaning_whatever_records_a_region_has_received() {
    for seed in 0..40 {
        let mut rng = Rng::new(seed);
        let mut meanings = BTreeMap::new();
        let mut regions = [1, 2].map(|number| Region { number, ..Region::default() });
        for _ in 0..60 {
            let (endpoint, target, body) = random_request(&mut rng);
            let own = rng.below(2) as usize;
            let received: Vec<_> = regions[1 - own].records.clone().into_iter().filter(|_| rng.one_in(5)).collect();
            regions[own].records.extend(received);
            if let (Ok(response), Endpoint::Register) = (regions[own].call(endpoint, &target, &body), endpoint) {
                let id = response["id"].to_string();
                assert_eq!(
                    regions[own].call(Endpoint::ById, &id, &body).unwrap()["schema"],
                    body["schema"],
                    "seed {seed}"
                );
                assert_eq!(*meanings.entry(id).or_insert_with(|| body.clone()), body, "seed {seed}");
            }
        }
        assert!(meanings.len() <= 5, "seed {seed}: a schema has two ids");
    }
}

#[test]
fn a_request_whose_records_were_not_stored_leaves_no_trace() {
    for seed in 0..40 {
        let mut rng = Rng::new(seed);
        let mut region = Region { erases: 2, ..Region::default() };
        for _ in 0..60 {
            let (endpoint, target, body) = random_request(&mut rng);
            let records = region.records.clone();
            let before = region.export();
            region.call(endpoint, &target, &body).ok();
            if rng.one_in(3) {
                region.records = records;
                assert_eq!(region.export(), before, "seed {seed}");
            }
        }
    }
}

#[test]
fn ids_are_stable_and_avoid_imported_ones() {
    const STRING_ID: u32 = 850_935_159;
    let mut region = Region::default();
    let string = json!({ "schema": r#"{"type": "string"}"# });
    assert_eq!(Region::default().call(Endpoint::Register, "s", &string).unwrap()["id"], STRING_ID);
    let imported = |schema| json!({ "schema": schema, "id": STRING_ID });
    assert_eq!(region.call(Endpoint::Register, "i", &imported("\"int\"")), Err(42205));
    region.call(Endpoint::SetMode, "i", &json!({ "mode": "IMPORT" })).unwrap();
    region.call(Endpoint::Register, "i", &imported("\"int\"")).unwrap();
    assert_eq!(region.call(Endpoint::Register, "i", &imported("\"long\"")), Err(42205));
    assert_eq!(region.call(Endpoint::Register, "s", &string).unwrap()["id"], STRING_ID + 1);
}

#[test]
fn a_transitive_level_checks_every_version() {
    let mut region = Region::default();
    for fields in [json!([]), json!([{ "name": "a", "type": "int", "default": 0 }])] {
        region.call(Endpoint::Register, "s", &record(&fields)).unwrap();
    }
    let required = record(&json!([{ "name": "a", "type": "int" }]));
    for (level, expected) in settings::LEVELS.into_iter().zip([true, true, false, true, true, true, false]) {
        region.call(Endpoint::SetConfig, "", &json!({ "compatibility": level })).unwrap();
        assert_eq!(region.call(Endpoint::Compatibility, "s", &required).unwrap()["is_compatible"], expected, "{level}");
    }
}

#[test]
fn only_normalization_ignores_the_order_of_properties() {
    let mut region = Region::default();
    let [one, other] =
        [r#"{"type":"int","b":1,"a":2}"#, r#"{"type":"int","a":2,"b":1}"#].map(|text| json!({ "schema": text }));
    let registered = region.call(Endpoint::Register, "s", &one).unwrap();
    assert_eq!(region.call(Endpoint::Lookup, "s", &other), Err(40403));
    assert_eq!(region.call(Endpoint::Lookup, "s?normalize", &other), Ok(registered));
}

#[test]
fn metadata_is_returned_and_not_needed_for_a_lookup() {
    let mut region = Region::default();
    let metadata = json!({ "properties": { "owner": "ann" } });
    region.call(Endpoint::Register, "s", &json!({ "schema": "\"int\"", "metadata": metadata })).unwrap();
    assert_eq!(region.call(Endpoint::Lookup, "s", &json!({ "schema": "\"int\"" })).unwrap()["metadata"], metadata);
}

#[test]
fn a_version_inherits_the_metadata_and_the_rules_that_it_omits() {
    let metadata = |version: &str| json!({ "properties": { "confluent:version": version, "owner": "ann" } });
    let [old, new] = ["old", "new"].map(|name| json!({ "domainRules": [{ "name": name }] }));
    let mut region = Region::default();
    region.call(Endpoint::SetConfig, "s", &json!({ "compatibility": "NONE" })).unwrap();
    let cases = [
        (json!({ "schema": "\"int\"", "metadata": metadata("1"), "ruleSet": old }), metadata("1"), &old),
        (json!({ "schema": "\"long\"" }), metadata("2"), &old),
        (json!({ "schema": "\"long\"", "ruleSet": new }), metadata("3"), &new),
        (json!({ "schema": "\"float\"", "metadata": {} }), json!({}), &new),
    ];
    for (number, (body, metadata, rules)) in (1..).zip(cases) {
        let shown = region.call(Endpoint::Register, "s", &body).unwrap();
        assert_eq!((&shown["version"], &shown["metadata"], &shown["ruleSet"]), (&json!(number), &metadata, rules));
        assert_eq!(region.call(Endpoint::Register, "s", &body), Ok(shown), "a repetition adds no version");
    }
    region.call(Endpoint::SetMode, "s?force", &json!({ "mode": "IMPORT" })).unwrap();
    let imported = region.call(Endpoint::Register, "s", &json!({ "schema": "\"double\"", "id": 7 })).unwrap();
    assert_eq!(imported.get("ruleSet"), None);
}

/// What a successful request about `t-value` does to a topic with this schema from a Pulsar client.
fn topic_change(existing: &Value, endpoint: Endpoint, schema: &Value) -> Option<Schema> {
    let schema_data = Bytes::from(existing.to_string());
    let kind = wire::pulsar::schema::Type::Avro;
    let topic = TopicSchemas {
        adoptable: vec![("0@0".to_owned(), schema_data.clone())],
        strategy: tenancy::SchemaCompatibility::Backward,
        latest: Some(Schema { schema_data, r#type: kind as i32, ..Schema::default() }),
    };
    let body = json!({ "schema": schema.to_string() }).to_string().into();
    let request = Request { endpoint, subject: "t-value".into(), body, ..Request::default() };
    let outcome =
        handle(&mut Registry::default(), &Snapshot { topic: Some(topic), ..Snapshot::default() }, &request).unwrap();
    outcome.response.unwrap();
    outcome.topic_schema
}

#[test]
fn only_a_subject_without_versions_deletes_the_topic_schema() {
    let existing = json!({ "type": "record", "name": "R", "fields": [] });
    assert_eq!(topic_change(&existing, Endpoint::Register, &json!(["null", existing])), None);
    assert_eq!(topic_change(&existing, Endpoint::DeleteSubject, &Value::Null), Some(Schema::default()));
}

#[test]
fn a_topic_schema_that_was_not_adopted_is_not_replaced() {
    let named = |name| json!({ "type": "record", "name": name, "fields": [{ "name": "a", "type": "int" }] });
    let next = json!({ "type": "record", "name": "R", "fields": [] });
    assert!(is_from_registry(&topic_change(&named("R"), Endpoint::Register, &next).unwrap()));
    assert_eq!(topic_change(&named("a-b"), Endpoint::Register, &next), None);
}
