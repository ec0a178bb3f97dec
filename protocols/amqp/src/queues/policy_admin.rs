//! The admin routes `/policies` and `/policies/NAME`. A change gets its response once it is durable and in effect.

use crate::queues::error::{Error, check_setting};
use crate::queues::parts::Parts;
use crate::queues::policy::{Policy, PolicySpec};
use crate::queues::{names, store};
use serde::Deserialize;
use serde_json::{Value as Json, json};
use service::{AdminRequest, AdminResponse, Env, Growth, ObjectLimit};

const FIELDS: [&str; 6] = ["name", "vhost", "pattern", "apply-to", "priority", "definition"];

/// `None` for other routes, and while the virtual host starts.
pub(crate) fn handle(parts: &mut Parts, request: &AdminRequest, env: &mut dyn Env) -> Option<AdminResponse> {
    Some(match Vec::from_iter(request.path.iter().map(String::as_str))[..] {
        _ if !parts.store.is_loaded() => return None,
        ["policies"] => {
            let items = Vec::from_iter(parts.policies.by_name.values().map(|policy| &policy.spec));
            Ok(json!({ "items": items, "next": null }))
        }
        ["policies", name] => get_or_delete(parts, name, request, env),
        [AdminRequest::DECLARE, "policies", name] => put(parts, name, request, env),
        _ => return None,
    })
}

fn is_dry_run(request: &AdminRequest) -> Result<bool, (u16, String)> {
    let flag = request.query.get("dryRun").map_or(Ok(false), |text| text.parse());
    flag.map_err(|_| (400, "'dryRun' must be true or false".to_owned()))
}

fn get_or_delete(parts: &mut Parts, name: &str, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
    let found = parts.policies.by_name.get(name).map(|policy| json!(policy.spec));
    let body = found.ok_or_else(|| (404, format!("no policy '{name:.255}' in this virtual host")))?;
    if request.is_delete && !is_dry_run(request)? {
        parts.store.remove(store::POLICY, name);
        parts.store.commit(env);
        parts.policies.remove(name);
        parts.policies.responses.push((env.defer_admin(), body.clone()));
    }
    Ok(body)
}

pub(crate) fn parse(name: &str, body: &Json) -> Result<Policy, String> {
    names::check_length("policy", name).map_err(|error| error.text)?;
    let mut fields = body.as_object().into_iter().flat_map(|fields| fields.keys());
    if let Some(unknown) = fields.find(|field| !FIELDS.contains(&field.as_str())) {
        return Err(format!("unknown field '{unknown:.100}'; use pattern, definition, apply-to and priority"));
    }
    let spec = PolicySpec::deserialize(body).map_err(|error| format!("{:.300}", error.to_string()))?;
    Policy::new(PolicySpec { name: name.to_owned(), ..spec })
}

fn put(parts: &mut Parts, name: &str, request: &AdminRequest, env: &mut dyn Env) -> AdminResponse {
    let policy = parse(name, request.body.as_ref().unwrap_or_default());
    let policy = policy.map_err(|cause| (400, format!("invalid policy '{name:.255}': {cause}")))?;
    admit(parts, &policy, env).map_err(|error| (412, error.text))?;
    if !is_dry_run(request)? {
        insert(parts, policy, env);
        parts.policies.responses.push((env.defer_admin(), json!({})));
    }
    Ok(json!({}))
}

pub(crate) fn admit(parts: &Parts, policy: &Policy, env: &mut dyn Env) -> Result<(), Error> {
    let old = parts.policies.by_name.get(&policy.spec.name);
    store::check_format_15("policy", &policy.spec.name, env)?;
    let others = parts.policies.by_name.len() - usize::from(old.is_some());
    check_setting(others, ObjectLimit::AmqpPolicies, &parts.limits)?;
    if old.is_none_or(|old| old.memory_bytes < policy.memory_bytes) {
        env.check_growth(Growth::Durable)?;
    }
    Ok(())
}

pub(crate) fn insert(parts: &mut Parts, policy: Policy, env: &mut dyn Env) {
    policy.warnings().into_iter().for_each(|text| parts.warnings.log(text, env));
    parts.store.put(store::POLICY, &policy.spec.name, &policy.spec);
    parts.store.commit(env);
    parts.policies.insert(policy);
}
