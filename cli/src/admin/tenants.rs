//! Tenant creation and update: short quota names, and an optional first namespace and token.

use super::request::merge;
use crate::token;
use crate::token::CreateArgs;
use client::admin::api::{Api, entries};
use client::admin::request::Request;
use client::admin::value;
use client::admin::value::{Kind, scalar, suggestion};
use client::exit::Failure;
use client::http::encode;
use client::secret::overwrite_secret;
use serde_json::{Value, json};

pub(super) const QUOTA_HELP: &str = "Limits, or `none` to lift one. Per second: publish-messages, publish-bytes, dispatch-messages, dispatch-bytes, \
     replication-messages, replication-bytes, producer-messages, producer-bytes, lookups, connects, admin-requests. \
     Maximums: burst (seconds), topics, producers, consumers, connections, stored-bytes, memory, message-size, \
     subscriptions-per-topic, unacked, users, acls, function-cpu (cores), function-memory, sql-memory, sql-time, sql-queries. \
     Share among tenants: weight. Shared with the other regions: regions=all";

/// Quota name, record field, nested field for a rate, and value type.
const QUOTAS: &[(&str, &str, Option<&str>, Kind)] = &[
    ("publish-messages", "publishRate", Some("publishThrottlingRateInMsg"), Kind::Number),
    ("publish-bytes", "publishRate", Some("publishThrottlingRateInByte"), Kind::Bytes),
    ("dispatch-messages", "dispatchRate", Some("dispatchThrottlingRateInMsg"), Kind::Number),
    ("dispatch-bytes", "dispatchRate", Some("dispatchThrottlingRateInByte"), Kind::Bytes),
    ("replication-messages", "replicationRate", Some("dispatchThrottlingRateInMsg"), Kind::Number),
    ("replication-bytes", "replicationRate", Some("dispatchThrottlingRateInByte"), Kind::Bytes),
    ("producer-messages", "producerPublishRate", Some("publishThrottlingRateInMsg"), Kind::Number),
    ("producer-bytes", "producerPublishRate", Some("publishThrottlingRateInByte"), Kind::Bytes),
    ("lookups", "lookupRate", None, Kind::Number),
    ("connects", "connectionRate", None, Kind::Number),
    ("admin-requests", "adminRate", None, Kind::Number),
    ("burst", "publishBurstSeconds", None, Kind::Seconds),
    ("topics", "maxTopics", None, Kind::Number),
    ("producers", "maxProducers", None, Kind::Number),
    ("consumers", "maxConsumers", None, Kind::Number),
    ("connections", "maxConnections", None, Kind::Number),
    ("stored-bytes", "maxStoredBytes", None, Kind::Bytes),
    ("memory", "maxMemoryBytes", None, Kind::Bytes),
    ("message-size", "maxMessageSize", None, Kind::Bytes),
    ("subscriptions-per-topic", "maxSubscriptionsPerTopic", None, Kind::Number),
    ("unacked", "maxUnackedMessagesPerSubscription", None, Kind::Number),
    ("function-cpu", "maxFunctionCpuMillis", None, Kind::Fraction),
    ("function-memory", "maxFunctionMemoryBytes", None, Kind::Bytes),
    ("sql-memory", "maxSqlMemoryBytes", None, Kind::Bytes),
    ("sql-time", "maxSqlSeconds", None, Kind::Seconds),
    ("users", "maxUsers", None, Kind::Number),
    ("acls", "maxAcls", None, Kind::Number),
    ("sql-queries", "maxSqlQueries", None, Kind::Number),
    ("weight", "shareWeight", None, Kind::Number),
    ("regions", "quotasOverAllRegions", None, Kind::Choice("all=true own=false")),
];

/// The tenant record is written whole, so omitted fields are first read from the server.
pub(super) async fn write(api: &Api, request: Request) -> Result<Value, Failure> {
    set_quotas(&mut json!({}), &request.local["quota"]).map_err(Failure::usage)?; // Before any request.
    let mut given = request.body.clone().unwrap_or_else(|| json!({}));
    let team = onboarding(&request, &mut given)?;
    let mut record = match request.method {
        "POST" => api.get(&request.path).await?,
        _ => json!({ "adminRoles": [], "allowedClusters": api.clusters().await? }),
    };
    // The server keeps them, and the tenant's admins may be changing them meanwhile.
    record.as_object_mut().and_then(|fields| fields.remove("roleQuotas"));
    merge(&mut record, given);
    set_quotas(&mut record, &request.local["quota"]).map_err(Failure::usage)?;
    let response = api.send(&Request::new(request.method, request.path.clone(), Some(record))).await?;
    let Some(mut team) = team else { return Ok(response) };
    let tenant = request.text("tenant");
    let namespace = Request::new("PUT", format!("/admin/v2/namespaces/{}/default", encode(tenant)), Some(json!({})));
    let left = format!(
        "tenant {tenant} was created; continue with `meridian admin namespaces create` and `meridian token \
             create`"
    );
    api.send(&namespace).await.map_err(|failure| failure.hint(&left))?;
    if let Some(file) = request.local["token-file"].as_str() {
        // Without a newline, which some clients would send as part of the token.
        let left = format!("tenant {tenant} and its namespace were created; continue with `meridian token create`");
        overwrite_secret(file.as_ref(), scalar(&team["token"]).as_bytes()).map_err(|failure| failure.hint(&left))?;
        team = json!({ "namespace": team["namespace"], "role": team["role"], "tokenFile": file });
    }
    Ok(team)
}

/// With `--token`, the namespace, role and token to print. Adds an admin role if the record has none.
fn onboarding(request: &Request, given: &mut Value) -> Result<Option<Value>, Failure> {
    let word = |key: &str| request.local[key].as_str().map(str::to_owned);
    let secret_key = word("secret-key");
    let private_key = word("private-key");
    match (request.is("token") || word("token-file").is_some(), secret_key.iter().chain(&private_key).count()) {
        (false, 0) if word("expiry").is_none() => return Ok(None),
        (true, 1) => (),
        _ => {
            return Err(Failure::usage(
                "--token or --token-file goes with one of --secret-key and --private-key: the key that signs the token",
            ));
        }
    }
    let tenant = request.text("tenant");
    if given["adminRoles"][0].is_null() {
        given["adminRoles"] = json!([format!("{tenant}-admin")]);
    }
    let subject = scalar(&given["adminRoles"][0]);
    let alg = request.text("alg").to_owned();
    let args = CreateArgs {
        secret_key,
        private_key,
        alg,
        subject,
        roles: Vec::new(),
        expiry: word("expiry")
            .map(|text| term::duration::seconds(&text))
            .transpose()
            .map_err(|rule| Failure::usage(format!("--expiry: {rule}")))?,
        audience: None,
        id: None,
    };
    Ok(Some(json!({ "namespace": format!("{tenant}/default"), "role": args.subject, "token": token::create(&args)? })))
}

fn set_quotas(record: &mut Value, words: &Value) -> Result<(), String> {
    for (word, text) in entries(words) {
        let Some((_, name, within, kind)) = QUOTAS.iter().find(|(own, ..)| own.eq_ignore_ascii_case(word.trim()))
        else {
            return Err(format!(
                "--quota {word} is unknown{}; --help lists them",
                suggestion(word, QUOTAS.iter().map(|own| own.0))
            ));
        };
        let text = text.as_str().unwrap_or_default().trim();
        let invalid = |rule: String| format!("--quota {word}={text}: {rule}");
        let value = if text.eq_ignore_ascii_case("none") {
            Value::Null
        } else {
            let value = value::read(*kind, text, 0).map_err(invalid)?;
            // Cores are stored in thousandths.
            value
                .as_f64()
                .filter(|_| *kind == Kind::Fraction)
                .map_or(value, |cores| json!((cores * 1000.0).round() as i64))
        };
        // For the other quotas the server treats 0 as unlimited, the opposite of what the user would expect.
        let is_count = ["maxTopics", "maxProducers", "maxConsumers", "maxConnections"].contains(name);
        if value.as_i64().is_some_and(|number| number < i64::from(!is_count)) {
            return Err(invalid("it is too small; `none` lifts a limit".to_owned()));
        }
        match within {
            Some(within) => record[name][within] = if value.is_null() { json!(-1) } else { value },
            None => record[name] = value,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_quota_is_in_the_help_and_sets_a_stored_field() {
        for (word, name, ..) in QUOTAS {
            let mut record = json!({});
            let (given, value) = if *word == "regions" { ("All", "true") } else { ("7", "7") };
            set_quotas(&mut record, &json!({ *word: given })).unwrap();
            let kept = serde_json::to_value(serde_json::from_value::<tenancy::TenantInfo>(record).unwrap()).unwrap();
            assert!(QUOTA_HELP.contains(word) && kept[name].to_string().contains(value), "{word}: {kept}");
        }
    }

    #[test]
    fn one_half_of_a_rate_changes_and_none_lifts_a_limit() {
        let mut record = json!({ "publishRate": { "publishThrottlingRateInMsg": 5 }, "maxTopics": 3 });
        set_quotas(&mut record, &json!({ "Publish-Bytes": "2M", "topics": "NONE", "producers": "0" })).unwrap();
        let rate = json!({ "publishThrottlingRateInMsg": 5, "publishThrottlingRateInByte": 2 << 20 });
        assert_eq!(record, json!({ "publishRate": rate, "maxTopics": null, "maxProducers": 0 }));
        set_quotas(&mut record, &json!({ "function-cpu": "0.25" })).unwrap();
        assert_eq!(record["maxFunctionCpuMillis"], 250);
    }

    #[test]
    fn invalid_quotas_are_explained() {
        for (word, text, part) in [
            ("topic", "1", "did you mean topics?"),
            ("topics", "-1", "too small"),
            ("publish-messages", "0", "too small"),
            ("publish-bytes", "much", "write a size"),
            ("lookups", "99999999999999999999", "not a whole number"),
        ] {
            let error = set_quotas(&mut json!({}), &json!({ word: text })).unwrap_err();
            assert!(error.contains(part), "{error}");
        }
    }
}
