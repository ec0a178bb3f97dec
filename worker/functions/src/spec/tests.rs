//! Tests of settings.

use super::{Guarantee, Order, Spec, differences, merge, normalize, redact, restore_secrets};
use crate::name::FunctionName;
use serde_json::{Value, json};

fn normal(config: Value) -> Result<Value, String> {
    normalize(&FunctionName::new(base::NamespaceName::parse("a/b").unwrap(), "f")?, config)
}

fn config(extra: &Value) -> Result<Value, String> {
    let mut config = json!({"wasm": "f.wasm", "inputs": ["in"]});
    extra.as_object().unwrap().iter().for_each(|(name, value)| config[name] = value.clone());
    normal(config)
}

#[test]
fn the_stored_form_is_stable_and_has_one_spelling() {
    let given = json!({"topicsPattern": "a/b/x.*", "output": "out", "maxMessageRetries": 2, "jar": null, "customSerdeInputs": {},
        "processingGuarantees": "effectively-once", "userConfig": {"empty": ""}, "exposePulsarAdminClientEnabled": false});
    let stored = config(&given).unwrap();
    assert_eq!(normal(stored.clone()).as_ref(), Ok(&stored));
    assert_eq!(stored["deadLetterTopic"], "persistent://a/b/f-DLQ");
    assert_eq!(
        (&stored["processingGuarantees"], &stored["userConfig"]),
        (&json!("EFFECTIVELY_ONCE"), &given["userConfig"])
    );
    let spec = Spec::parse(&stored).unwrap();
    assert_eq!((spec.guarantee, spec.order, spec.inputs.len()), (Guarantee::EffectivelyOnce, Order::Partition, 2));
    assert!(spec.warnings.is_empty() && !spec.batching.by_key);
    assert!(Spec::parse(&config(&json!({"retainKeyOrdering": true})).unwrap()).unwrap().batching.by_key);
}

#[test]
fn a_step_of_a_pipeline_is_ordered_unless_it_opts_out() {
    let order =
        |extra| Spec::parse(&config(&extra).unwrap()).map(|spec| (spec.order, spec.has_pipeline_order)).unwrap();
    assert_eq!(order(json!({})), (Order::None, false));
    assert_eq!(order(json!({"pipeline": "p"})), (Order::Partition, true));
    assert_eq!(order(json!({"pipeline": "p", "retainOrdering": false})), (Order::None, false));
    assert_eq!(order(json!({"pipeline": "p", "retainKeyOrdering": true})), (Order::Key, false));
    assert_eq!(order(json!({"pipeline": "p", "processingGuarantees": "EFFECTIVELY_ONCE"})), (Order::Partition, false));
    let java = Spec::parse(&config(&json!({"pipeline": "p", "wasm": null, "jar": "f.jar"})).unwrap()).unwrap();
    assert!(java.warnings[0].contains("to keep the order"));
}

#[test]
fn a_step_of_an_earlier_version_keeps_its_shared_subscription() {
    let stored = config(&json!({"pipeline": "p", "parallelism": 2})).unwrap();
    let record = json!({"id": "1", "version": 1, "createdMs": 1, "region": "r", "scope": "tenant", "config": stored,
        "code": {"sha256": "", "bytes": 0}, "stopped": [], "restarts": {}});
    let mut spec = Spec::parse(&stored).unwrap();
    spec.adapt_to(serde_json::from_value::<crate::catalog::FunctionRecord>(record).unwrap().is_ordered_by_default);
    assert_eq!((spec.order, spec.has_pipeline_order, spec.warnings.len()), (Order::None, false, 1));
}

#[test]
fn i1_a_setting_that_cannot_take_effect_is_named() {
    let refused = [
        (json!({"paralelism": 2}), "paralelism is unknown"),
        (json!({"parallelism": 0}), "parallelism must be"),
        (json!({"resources": "{}"}), "resources must be"),
        (json!({"userConfig": (0..64).fold(json!(1), |inner, _| json!({"a": inner}))}), "64 levels"),
        (json!({"topicsPattern": "a".repeat(1001)}), "1000 bytes"),
        (json!({"producerConfig": {"cryptoConfig": {"a": 1}}}), "producerConfig.cryptoConfig is not supported"),
        (json!({"className": "X"}), "className is not supported"),
        (json!({"py": "f.py"}), "one runtime"),
        (json!({"name": "g"}), "in the URL"),
        (json!({"inputs": []}), "set inputs"),
        (json!({"output": "in-partition-1"}), "feed itself"),
        (json!({"topicsPattern": "a/b/.*", "maxMessageRetries": 1}), "feed itself"),
        (json!({"output": "a/b/__transaction_functions"}), "reserved"),
        (json!({"deadLetterTopic": "dead"}), "needs maxMessageRetries"),
        (json!({"secrets": {"s": {"path": "..", "key": "k"}}}), "secret path"),
        (json!({"customRuntimeOptions": {"directories": ["/a/../b"]}}), "absolute paths"),
        (json!({"windowConfig": {"windowLengthCount": 2, "slidingIntervalCount": 3}}), "at most that length"),
        (json!({"windowConfig": {"windowLengthDurationMs": 2, "maxLagMs": 3}}), "lateDataTopic"),
    ];
    for (extra, expected) in refused {
        let error = config(&extra).and_then(|config| Spec::parse(&config)).unwrap_err();
        assert!(error.contains(expected), "{extra}: {error}");
    }
    let spec = Spec::parse(&config(&json!({"maxPendingAsyncRequests": 5})).unwrap()).unwrap();
    assert_eq!(spec.warnings, ["maxPendingAsyncRequests has no effect on WASM functions"]);
}

#[test]
fn a_value_of_the_wrong_type_is_an_error_in_every_field() {
    let stored = config(&json!({"secrets": {"s": "x"}, "output": "o", "maxMessageRetries": 1})).unwrap();
    let fields =
        ["inputs", "inputSpecs", "resources", "secrets", "windowConfig", "customSchemaInputs", "output", "subName"];
    for (field, value) in fields.iter().flat_map(|field| [json!(1.5), json!([[]]), json!({"x": 1})].map(|v| (field, v)))
    {
        let result = normal(merge(&stored, &json!({ *field: value }))).and_then(|config| Spec::parse(&config));
        assert!(result.is_err(), "{field}: {value}");
    }
}

#[test]
fn an_update_keeps_what_it_does_not_name_and_never_shows_secrets() {
    let old = config(&json!({"secrets": {"s": "password"}, "output": "out", "resources": {"cpu": 0.5}})).unwrap();
    let mut update =
        json!({"resources": {"ram": 2 << 20}, "output": null, "inputs": [], "secrets": redact(&old)["secrets"]});
    update["secrets"]["t"] = "password too".into();
    restore_secrets(&mut update, &old);
    let new = normal(merge(&old, &update)).unwrap();
    assert_eq!((&new["secrets"]["s"], &new["resources"]["cpu"]), (&json!("password"), &json!(0.5)));
    let changes = differences(&old, &new);
    assert_eq!(changes.iter().map(|change| &change["field"]).collect::<Vec<_>>(), ["resources", "secrets"]);
    assert!(!json!(changes).to_string().contains("password"));
}
