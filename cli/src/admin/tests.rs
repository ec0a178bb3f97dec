//! Tests of command-line parsing and the command tables.

use super::command_line::{AdminArgs, CommandLine, Invocation};
use super::field::Target;
use super::help;
use super::request::read;
use super::show::OutputFormat;
use super::verbs::{NOUNS, POLICIES, files, first};
use client::admin::request::Request;
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn line(text: &str) -> Result<CommandLine, String> {
    let args =
        AdminArgs { words: text.split(' ').map(|word| word.replace('\'', "")).collect(), ..AdminArgs::default() };
    CommandLine::of(args).map_err(|failure| failure.to_string())
}

fn request(text: &str) -> Result<Request, String> {
    let Invocation::Run { verb, words, .. } = line(text)?.invocation else { panic!("{text} asks for help") };
    read(&verb, &words, 10_000_000)
}

#[test]
fn every_verb_has_its_own_names_and_flags_and_its_help_has_examples_that_parse() {
    let nouns = NOUNS.iter().map(|noun| (first(noun.names), (noun.verbs)()));
    for (noun, verbs) in nouns.chain([("", files())]) {
        let mut names = BTreeSet::new();
        for verb in &verbs {
            let page = help::of_verb(noun, verb);
            assert!(verb.names.split('|').all(|name| names.insert(name)), "{page}");
            let mut flags = BTreeSet::from(["-h"]);
            assert!(verb.field("-o").is_none() || verb.prints.is_empty(), "{page}");
            for field in &verb.fields {
                assert!(field.flags.split(' ').all(|flag| flags.insert(flag)) && !field.help.is_empty(), "{page}");
                assert!(field.target != Target::Path || verb.path.contains(&format!("{{{}}}", field.key)), "{page}");
            }
            let examples: Vec<_> = page.lines().filter_map(|line| line.strip_prefix("  meridian admin ")).collect();
            assert!(!examples.is_empty(), "{page}");
            for example in examples {
                let request = request(example).unwrap_or_else(|error| panic!("{example}: {error}"));
                assert!(request.method == verb.method && !request.path.contains(['{', '|']), "{example}");
            }
        }
    }
}

#[test]
fn connection_flags_may_stand_anywhere_but_are_no_values() {
    let read = line("tenants -o json delete --admin-url http://x:1 a --tls-allow-insecure --force").unwrap();
    assert_eq!((read.common.admin_url.as_deref(), read.format), (Some("http://x:1"), OutputFormat::Json));
    assert!(matches!(read.invocation, Invocation::Run { words, .. } if words == ["a", "--force"]));
    assert!(line("tenants --auth-token").unwrap_err().contains("--auth-token"));
    assert!(request("namespaces set-property a/b -k -h -v -o").unwrap().path.ends_with("/property/-h/-o"));
    assert_eq!(request("tenants get -- -o").unwrap().path, "/admin/v2/tenants/-o");
    assert_eq!(request("clusters create c --auth-plugin token --auth-params x").unwrap().body, Some(json!({})));
    let of_record = request("clusters create c --auth-plugin p --auth-parameters x").unwrap();
    assert_eq!(of_record.body.unwrap()["authenticationPlugin"], "p");
}

#[test]
fn json_is_a_flag_without_a_value() {
    for text in ["--json tenants get a", "tenants get --json a", "tenants get a --json", "tenants get a -o JSON"] {
        let read = line(text).unwrap();
        assert_eq!(read.format, OutputFormat::Json, "{text}");
        assert!(matches!(read.invocation, Invocation::Run { words, .. } if words == ["a"]), "{text}");
    }
}

#[test]
fn a_noun_lists_every_verb_or_its_policy_briefly() {
    for noun in NOUNS {
        let page = help::of_noun(noun);
        let words: BTreeSet<&str> = page.split([' ', ',', '\n']).collect();
        for verb in (noun.verbs)() {
            let name = first(&verb.names);
            let listed = if verb.group == POLICIES { name.split_once('-').unwrap().1 } else { name };
            assert!(words.contains(listed), "{name}: {page}");
        }
        assert!(page.lines().count() < 100, "{page}");
    }
}

#[test]
fn a_missing_tenant_or_namespace_is_named() {
    let explained = |text: &str, what: &str| {
        let body = format!(r#"{{"reason":"{what} does not exist"}}"#).into_bytes();
        let failure = client::http::HttpResponse { status: 404, body, headers: Vec::new() }.failure();
        super::name_missing(failure, &super::namespace_of(&request(text).unwrap())).to_string()
    };
    for text in ["tenants get acme", "namespaces policies acme/a", "topics stats acme/a/t", "schemas get acme/a/t"] {
        assert!(explained(text, "Tenant").contains("(HTTP 404)\nthere is no tenant 'acme'"), "{text}");
    }
    assert!(explained("topics stats acme/a/t", "Namespace").contains("no namespace 'acme/a'"));
}

#[test]
fn flags_choose_the_path_and_build_the_body() {
    for (text, end, body) in [
        ("brokers list", "/brokers", Value::Null),
        ("namespaces clear-backlog a/b -s s -b r -force", "/a/b/r/clearBacklog/s", Value::Null),
        (
            "namespaces create a/b -b 8 -c x -c y",
            "/a/b",
            json!({ "bundles": { "numBundles": 8 }, "replication_clusters": ["x", "y"] }),
        ),
        ("namespaces create a/b -b 0", "/a/b", json!({})),
        ("namespaces set-properties a/b -p a=1,2 -p=b==", "/properties", json!({ "a": "1,2", "b": "=" })),
        ("namespaces set-subscription-types-enabled a/b -t key_shared", "Enabled", json!(["Key_Shared"])),
        ("namespaces set-schema-autoupdate-strategy a/b -c NONE", "Strategy", json!("AlwaysCompatible")),
        ("topicPolicies set-message-ttl t -t 3D -g", "/t/messageTTL?messageTTL=259200&isGlobal=true", Value::Null),
        ("topicPolicies get-subscription-dispatch-rate t -s s", "/t/s/dispatchRate?isGlobal=false", Value::Null),
        ("topics delete t --force=false", "/t?force=false", Value::Null),
        ("topics get-message-id t -d 1970-01-01T01:00:02+01:00", "/messageid/2000", Value::Null),
        ("topics update-subscription-properties t -s s --clear", "/properties", json!({})),
        (
            "topics expire-messages t -s s -p 1:2 -e",
            "/expireMessages",
            json!({ "ledgerId": 1, "entryId": 2, "partitionIndex": -1, "excluded": true }),
        ),
        (
            "topics analyze-backlog t-partition-3 -s s -p 1:2",
            "Backlog",
            json!({ "ledgerId": 1, "entryId": 2, "partitionIndex": 3 }),
        ),
        (
            "topics reset-cursor t -s s -m CAcQKRgC",
            "cursor",
            json!({ "ledgerId": 7, "entryId": 41, "partitionIndex": 2 }),
        ),
        (
            "topics reset-cursor t -s s -m 7:41:-1:3",
            "cursor",
            json!({ "ledgerId": 7, "entryId": 41, "partitionIndex": -1, "batchIndex": 3 }),
        ),
        ("topics cancel-delayed t -m (7,41,2,-1)", "/t/delayedMessages/7%3A41%3A2", Value::Null),
        ("topics reschedule-delayed t -m 7:41 -t 1s", "/delayedMessages/7%3A41", json!({ "deliverAt": 10_001_000 })),
        (
            "transactions slow-transactions -t 1m -c 2",
            "/v3/transactions/slowTransactions/60000?coordinatorId=2",
            Value::Null,
        ),
        ("transactions pending-ack-stats -t persistent://a/b/c -s s", "/pendingAckStats/a/b/c/s", Value::Null),
        ("packages delete Function://a/b/c", "/packages/function/a/b/c/latest", Value::Null),
        ("packages list-versions sink://a/b/c@1", "/packages/sink/a/b/c", Value::Null),
        (
            "functions create -o json --auto-ack False --ram 1K",
            "/",
            json!({ "output": "json", "autoAck": false, "resources": { "ram": 1024 } }),
        ),
        ("schemas get a/b/c -v 2", "/schemas/a/b/c/schema/2", Value::Null),
    ] {
        let request = request(text).unwrap();
        assert!(request.path.ends_with(end), "{text}: {}", request.path);
        assert_eq!(request.body.unwrap_or_default(), body, "{text}");
    }
}

#[test]
fn pulsar_admins_lines_become_its_requests() {
    let get = |line: &str| {
        let request = request(line).unwrap();
        (request.method, request.path, request.body.unwrap_or(Value::Null))
    };
    assert_eq!(get("tenants list"), ("GET", "/admin/v2/tenants".to_owned(), Value::Null));
    assert_eq!(
        get("namespaces set-retention acme/orders --time 3h --size 10G"),
        (
            "POST",
            "/admin/v2/namespaces/acme/orders/retention".to_owned(),
            json!({ "retentionTimeInMinutes": 180, "retentionSizeInMB": 10_240 })
        )
    );
    assert_eq!(
        get("namespaces set-backlog-quota acme/orders -l 2G -p producer_exception"),
        (
            "POST",
            "/admin/v2/namespaces/acme/orders/backlogQuota?backlogQuotaType=destination_storage".to_owned(),
            json!({ "limitSize": 2_147_483_648_u64, "limitTime": -1, "policy": "producer_exception" })
        )
    );
    assert_eq!(
        get("topics skip persistent://a/b/c%20d -s s/1 -n 5"),
        ("POST", "/admin/v2/persistent/a/b/c%2520d/subscription/s%2F1/skip/5".to_owned(), Value::Null)
    );
    assert_eq!(
        get("topics reset-cursor c -s s -t 1h").1,
        "/admin/v2/persistent/public/default/c/subscription/s/resetcursor/6400000"
    );
    assert_eq!(get("topics reset-cursor c -s s -m 3:4").2["entryId"], 4);
    assert_eq!(get("topics list a/b").1, "/admin/v2/persistent/a/b");
    assert_eq!(request("topics list a/b -td non_persistent").unwrap().local["domain"], "non-persistent");
    assert_eq!(get("topics stats non-persistent://a/b/c").1, "/admin/v2/non-persistent/a/b/c/stats");
    assert_eq!(get("topics lookup c").1, "/lookup/v2/topic/persistent/public/default/c");
    assert_eq!(get("namespaces set-deduplication a/b --enable").2, json!(true));
    assert_eq!(get("topics delete a --force").1, "/admin/v2/persistent/public/default/a?force=true");
    assert_eq!(get("namespaces create a/b").2, json!({}));
    assert_eq!(
        get("namespaces set-geo-durability a/b --mode bounded --seconds 2s").2,
        json!({ "mode": "bounded", "seconds": 2 })
    );
    assert_eq!(get("topics set-geo-durability t -m sync -r 1").2, json!({ "mode": "sync", "regions": 1 }));
    assert_eq!(
        get("tokens revoke --subject alice --issued-before 0s --for 1h"),
        (
            "PUT",
            "/admin/v2/meridian/revoked-tokens".to_owned(),
            json!({ "subject": "alice", "issuedBefore": 10_000_000, "until": 13_600_000 })
        )
    );
    assert_eq!(get("tokens restore --id t/1").1, "/admin/v2/meridian/revoked-tokens?id=t%2F1");
}

#[test]
fn usage_errors_are_explained() {
    for (line, part) in [
        ("tenant list", "`meridian admin` lists"),
        ("tenants show", "`meridian admin tenants` lists"),
        ("tenants get", "it takes 1 argument, not 0"),
        ("tenants usage a b", "it takes at most 1 argument, not 2"),
        ("topics reset-cursor t-partition-1 -s s -m 7:41:2", "is in partition 2, not 1"),
        ("namespaces set-retention a/b --time 1h", "--size SIZE is missing"),
        ("namespaces policies a", "not TENANT/NAMESPACE"),
        ("topics stats a --nonsense", "--nonsense is unknown here"),
        ("namespaces set-deduplication a/b", "specify exactly one of"),
        ("namespaces set-deduplication a/b -e -d", "one of --enable, --disable"),
        ("namespaces get-retension a/b", "did you mean get-retention?"),
        ("topics stats a --get-precise-backlg", "did you mean --get-precise-backlog?"),
        ("namespaces clear-backlog a/b --sub=", "sub is empty"),
        ("namespaces delete a/", "not TENANT/NAMESPACE"),
        ("namespaces unload a/b -d x:1", "needs --bundle"),
        ("resource-quotas get -n a/b", "--namespace and --bundle"),
        ("proxy-stats topics", "not built yet"),
        ("functions create --user-config [1]", "write a JSON object"),
        ("packages delete a/b/c", "not a package name"),
        ("packages delete function://a/b/c@", "not a package name"),
    ] {
        let error = request(line).unwrap_err();
        assert!(error.contains(part), "{line}: {error}");
    }
}
