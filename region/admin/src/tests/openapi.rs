//! `/openapi.json` against the route table. `chaos/live/python/admin/openapi.py` validates it, and calls its operations.

use super::fixture::Fixture;
use crate::Method;
use crate::handler::access::Access;
use crate::router::routes::all;
use serde_json::Value;
use std::collections::BTreeMap;

fn document() -> Value {
    let mut fixture = Fixture::seeded();
    fixture.set_role(None);
    let [first, cached] = [(); 2].map(|()| fixture.exec(Method::Get, "/openapi.json", ""));
    assert_eq!((first.status, cached.status, &first.body), (200, 200, &cached.body));
    serde_json::from_str(&first.body).unwrap()
}

/// Each operation by its method and the literal segments of its path.
fn operations(document: &Value) -> BTreeMap<String, &Value> {
    let mut found = BTreeMap::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            assert!(found.insert(key(method, &path[1..]), operation).is_none(), "{method} {path}");
        }
    }
    found
}

fn key(method: &str, path: &str) -> String {
    let words = path.split('/').map(|word| if word.starts_with([':', '*', '{']) { "_" } else { word });
    format!("{} {}", method.to_lowercase(), words.collect::<Vec<_>>().join("/"))
}

#[test]
fn every_route_with_a_permission_is_listed_with_it() {
    let document = document();
    let operations = operations(&document);
    for route in all() {
        let expected = match route.access {
            Access::On(operation, _) => format!("{operation:?}"),
            Access::Open => "none".to_owned(),
            Access::Metrics | Access::AnyRole => continue,
        };
        let listed = operations[&key(&format!("{:?}", route.method), route.pattern)];
        assert_eq!(listed["x-permission"], expected, "{}", route.pattern);
        assert_eq!(listed["security"] == serde_json::json!([]), route.access == Access::Open, "{}", route.pattern);
    }
    assert!(!operations.contains_key("get admin/v2/scalable/_"));
}

#[test]
fn operation_ids_are_unique_and_follow_the_path() {
    let document = document();
    let mut ids = BTreeMap::new();
    for (key, operation) in operations(&document) {
        assert_eq!(ids.insert(operation["operationId"].as_str().unwrap(), key.clone()), None, "{key}");
    }
    assert_eq!(ids["getTopicStats"], "get admin/v2/_/_/_/_/stats");
    assert_eq!(ids["getMeridianPulsar"], "get admin/v2/meridian/pulsar");
    assert_eq!(ids["postMeridianForwardBrokerByPath"], "post admin/v2/meridian/forward/_/_");
    assert_eq!(ids["putTenantsByTenant"], "put admin/v2/tenants/_");
}

#[test]
fn paths_of_one_shape_share_a_parameter_and_policies_follow_their_method() {
    let paths = &document()["paths"];
    let shared = &paths["/admin/v2/{domain}/{tenant}/{namespace}/{bundleOrTopic}"];
    assert_eq!(shared["put"]["parameters"][3]["description"], "The topic, without its namespace.");
    let sets = |method: &str, policy: &str| {
        let parameter = &paths["/admin/v2/namespaces/{tenant}/{namespace}/{policy}"][method]["parameters"][2];
        parameter["schema"]["enum"].as_array().unwrap().contains(&policy.into())
    };
    assert!(sets("post", "retention") && !sets("put", "retention") && sets("put", "compactionThreshold"));
}
