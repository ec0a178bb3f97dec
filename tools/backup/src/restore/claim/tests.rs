//! Tests of restore claims against different region states.

use super::*;
use crate::samples::{log, manifest, namespace, topic};

const FLAGS: &str = "--backup 1";

fn wanted() -> Contents {
    let mut contents = manifest(0, [("t", log(0, []))]).contents;
    let own = contents.settings.namespaces.get_mut(&namespace()).unwrap();
    own.policies =
        keys(json!({ "messageTTL": 5, "deduplication": true, "backlogQuota": { "message_age": { "limitTime": 9 } } }));
    own.permissions = keys(json!({ "app": ["produce"] }));
    contents.settings.tenants.insert(
        namespace().tenant().clone(),
        keys(json!({ "adminRoles": ["boss"], "maxTopics": 1, "suspended": true })),
    );
    contents
}

fn claim(found: &Settings, topics: &[&str]) -> Result<Claim, Vec<String>> {
    Claim::of(&wanted(), found, &topics.iter().map(|local| topic(local)).collect(), FLAGS)
}

fn fresh() -> Claim {
    claim(&Settings::default(), &[]).unwrap()
}

#[test]
fn limits_and_permissions_are_set_last_and_no_temporary_policy_remains() {
    let wanted = wanted().settings;
    let early = json!([fresh().marked(&wanted, Stage::Filling), fresh().held(&wanted)]).to_string();
    assert!(
        ["boss", "maxTopics", "suspended", "produce\"", "\"messageTTL\":5"].iter().all(|word| !early.contains(word)),
        "{early}"
    );
    assert!(early.contains("\"deduplication\":true"));
    let mut finished = fresh().finished(&wanted, Existing::Keep);
    let policies = &mut finished.namespaces.get_mut(&namespace()).unwrap().policies;
    assert!(hold_of_namespace().keys().all(|key| policies.contains_key(key)));
    assert_eq!(policies["backlogQuota"].as_object_mut().unwrap().remove("destination_storage"), Some(Value::Null));
    policies.retain(|_, value| !value.is_null());
    assert_eq!(finished, wanted);
}

#[test]
fn the_same_restore_resumes_and_another_one_is_rejected() {
    let wanted = wanted().settings;
    for stage in [Stage::Filling, Stage::Filled] {
        let found = fresh().marked(&wanted, stage);
        let again = claim(&found, &["t"]).unwrap();
        assert_eq!((again.stage, again.of_others(&wanted)), (stage, Settings::default()));
        let other = Claim::of(&self::wanted(), &found, &[topic("t")].into(), "--backup 2").unwrap_err();
        assert!(other[0].contains("run it again with --backup 1"), "{other:?}");
    }
    assert!(claim(&fresh().marked(&wanted, Stage::Filled), &[]).unwrap_err()[0].contains("gone again"));
}

#[test]
fn an_existing_topic_is_a_conflict_and_a_namespace_in_use_is_unchanged() {
    let wanted = wanted().settings;
    let blank = manifest(0, []).contents.settings;
    assert_eq!(claim(&blank, &[]).unwrap().of_others(&wanted), Settings::default());
    assert_eq!(claim(&blank, &["t"]).unwrap_err(), ["persistent://acme/orders/t exists"]);
    let guest = claim(&blank, &["other"]).unwrap();
    assert_eq!(guest.of_others(&wanted), Settings { topics: Default::default(), ..wanted.clone() });
    let held = guest.held(&wanted);
    assert!(held.namespaces.is_empty() && held.topics[&topic("t")].policies["messageTTL"] == 0);
    let kept = guest.finished(&wanted, Existing::Keep);
    assert!(kept.tenants.is_empty() && kept.namespaces[&namespace()] == Namespace::default());
    assert!(kept.topics[&topic("t")].policies.values().all(Value::is_null));
    assert_eq!(guest.finished(&wanted, Existing::Replace).namespaces, wanted.namespaces);
}

#[test]
fn a_replicated_namespace_is_named_and_never_blank() {
    let wanted = wanted().settings;
    let mut found = manifest(0, []).contents.settings;
    assert!(replicated(&wanted, &found).is_empty());
    found.namespaces.get_mut(&namespace()).unwrap().policies = keys(json!({ "replication": ["east", "west"] }));
    assert_eq!(replicated(&wanted, &found), ["acme/orders"]);
    assert!(claim(&found, &[]).unwrap().held(&wanted).namespaces.is_empty());
}
