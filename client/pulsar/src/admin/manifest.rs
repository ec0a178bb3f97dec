//! A region's declarative configuration as one file, for `meridian admin export` and `apply`.
//!
//! `layout` and `stored` define the file format and `shape` parses it. `fetch` reads a region into the same form, `plan` turns
//! the difference into steps, and `steps` executes them. `amqp` does both for AMQP's definitions. `setup` offers this to backups.
//!
//! **Invariants**
//! - I1  nothing changes until the whole file is parsed and compared with the region: only [`execute`] writes.
//! - I2  anything the file omits is unchanged, except the pruned steps of a pipeline;
//!   no step deletes a tenant, a namespace, a topic or a schema.
//! - I3  applying a file again produces no steps.

mod amqp;
mod fetch;
mod layout;
mod plan;
pub mod setup;
mod shape;
mod steps;
mod stored;
#[cfg(test)]
mod tests;

pub use steps::{Outcome, Step};

use super::api::{Api, REQUESTS_MAX, entries, strings};
use super::pipeline::plan::{Change, Options};
use super::{pipeline, yaml};
use crate::admin::request::Request;
use crate::exit::Failure;
use crate::http::encode;
use crate::notice::Notice;
use base::Backoff;
use futures_util::{StreamExt, stream};
use serde_json::json;
use serde_json::{Map, Value};
use std::path::Path;

/// The retries for a lagging node take five seconds in total.
const BACKOFF: Backoff = Backoff::from_millis(5, 3_000);
const RETRIES_MAX: u32 = 10;
const ERRORS_SHOWN_MAX: usize = 20;

/// Reads the tenants and namespaces that `scope` names (see `fetch`); with null, the whole region and its resource groups.
///
/// # Errors
/// If one of them does not exist, or a request fails.
pub async fn export(api: &Api, scope: &Value) -> Result<Value, Failure> {
    let groups = if scope.is_null() { Value::Null } else { json!({}) };
    let mut region = fetch::region(api, &groups, scope).await?;
    for (name, namespaces) in entries(scope) {
        let tenant =
            region["tenants"].get(name).ok_or_else(|| Failure::refused(format!("Tenant does not exist: {name}")))?;
        if let Some((local, _)) = entries(namespaces).find(|(local, _)| tenant["namespaces"].get(local).is_none()) {
            return Err(Failure::refused(format!("Namespace does not exist: {name}/{local}")));
        }
    }
    let read = stream::iter(namespaces(&region)).map(async |(tenant, local)| {
        let definitions = amqp::export(api, &format!("{tenant}/{local}")).await;
        (tenant, local, definitions)
    });
    for (tenant, local, definitions) in read.buffered(REQUESTS_MAX).collect::<Vec<_>>().await {
        region["tenants"][tenant]["namespaces"][local]["amqp"] = definitions;
    }
    Ok(layout::FILE.normalize(&region))
}

/// The tenant and the local name of each namespace in a manifest.
fn namespaces(manifest: &Value) -> Vec<(String, String)> {
    let of_tenant = |(name, tenant): (&String, &Value)| {
        entries(&tenant["namespaces"]).map(|(local, _)| (name.clone(), local.clone())).collect::<Vec<_>>()
    };
    entries(&manifest["tenants"]).flat_map(of_tenant).collect()
}

/// Reads and validates a manifest file; `-` is standard input.
///
/// # Errors
/// If the file cannot be read, or with its first validation errors.
pub fn load(file: &str) -> Result<Value, Failure> {
    read(&layout::FILE, file)
}

/// Like [`load`], for the settings of one function or connector.
pub fn load_function(file: &str) -> Result<Value, Failure> {
    read(&layout::FUNCTION, file)
}

fn read(shape: &'static shape::Shape, file: &str) -> Result<Value, Failure> {
    let text = yaml::read_text(file)?;
    shape::read(shape, &text).map_err(|errors| {
        invalid_file(file, &yaml::invisible_character(&text).into_iter().chain(errors).collect::<Vec<_>>())
    })
}

/// Executes a complete plan (I1) and records the outcome in each step.
pub async fn execute(api: &Api, steps: &mut [Step]) {
    let (steps, functions) = steps.split_at_mut(steps.partition_point(|step| step.operations.is_empty()));
    steps::execute(steps, &async |request| send(api, request).await).await;
    if steps.iter().all(|step| step.outcome == Outcome::Applied) {
        Box::pin(steps::deploy(api, functions)).await;
    }
}

/// Retries on 404, which changes nothing: a node may not yet see an object that another node just created.
async fn send(api: &Api, request: &Request) -> Outcome {
    let mut failures = 0;
    loop {
        match api.request(request.method, &request.path, request.body.as_ref()).await {
            Ok(response) if response.status == 404 && failures < RETRIES_MAX => {
                tokio::time::sleep(BACKOFF.delay(failures)).await
            }
            response => return Outcome::of(response),
        }
        failures += 1;
    }
}

/// The steps that bring the region to the `wanted` state. `file` names the source in errors.
///
/// # Errors
/// If the manifest conflicts with the region, or a request fails.
pub async fn plan_steps(api: &Api, file: &str, wanted: &Value) -> Result<Vec<Step>, Failure> {
    let each = |of: &Value, inner: &dyn Fn(&Value) -> Value| {
        Value::Object(entries(of).map(|(name, one)| (name.clone(), inner(one))).collect::<Map<_, _>>())
    };
    let names = |of: &Value| each(of, &|_| Value::Null);
    let scope =
        each(&wanted["tenants"], &|tenant| each(&tenant["namespaces"], &|namespace| names(&namespace["topics"])));
    let mut actual = fetch::region(api, &names(&wanted["resourceGroups"]), &scope).await?;
    for (tenant, local) in namespaces(&actual) {
        if !wanted["tenants"][&tenant]["namespaces"][&local]["amqp"].is_null() {
            let (definitions, _) = amqp::fetch(api, &format!("{tenant}/{local}")).await?;
            actual["tenants"][tenant]["namespaces"][local]["amqp"] = definitions;
        }
    }
    let mut plan = plan::plan(wanted, &actual, api.clusters().await?);
    for group in plan.groups.iter().filter(|group| wanted["resourceGroups"].get(group).is_none()) {
        // If the caller may not read groups, the step reports the error instead.
        if api.request("GET", &format!("/admin/v2/resourcegroups/{}", encode(group)), None).await?.status == 404 {
            plan.errors.push(format!("there is no resource group {group}: add it to resourceGroups"));
        }
    }
    if plan.errors.is_empty() { Ok(plan.steps) } else { Err(invalid_file(file, &plan.errors)) }
}

/// [`plan_steps`], followed by the changes to pipelines. `prune` allows deleting the functions of removed steps.
pub async fn plan_with_pipelines(api: &Api, file: &str, wanted: &Value, prune: bool) -> Result<Vec<Step>, Failure> {
    let pipelines = pipeline::chain::expand(&wanted["pipelines"]).map_err(|error| invalid_file(file, &[error]))?;
    let mut steps = Box::pin(plan_steps(api, file, wanted)).await?;
    warn_of_local_retention(wanted, &steps);
    let directory = Path::new(file).parent().unwrap_or_else(|| Path::new(""));
    for pipeline in &pipelines {
        let creation = format!("namespace {}", pipeline.namespace);
        let is_new_namespace = steps.iter().any(|step| step.description == creation);
        let changes = pipeline::plan::changes(api, pipeline, Options { directory, prune, is_new_namespace }).await;
        let explain = |reason: &str| format!("{file}: pipeline {}: {reason}\nNothing was changed", pipeline.name);
        for Change { description, from, to, operations } in changes.map_err(|failure| failure.map_reason(explain))? {
            steps.push(Step { description, from, to, operations, ..Step::default() });
        }
    }
    Ok(steps)
}

/// Kafka's `retention.ms` reaches all regions, but an export shows it as a policy of this one.
fn warn_of_local_retention(wanted: &Value, steps: &[Step]) {
    for step in steps.iter().filter(|step| !step.from.is_null()) {
        let name = step.description.strip_prefix("topic ").and_then(|rest| rest.strip_suffix(" retention"));
        let Some(Ok(topic)) = name.filter(|name| !name.ends_with(" global")).map(base::TopicName::parse) else {
            continue;
        };
        let namespace = &wanted["tenants"][topic.tenant().as_str()]["namespaces"][topic.namespace().local()];
        if strings(&namespace["policies"]["replication"]).count() > 1 {
            let text =
                format!("the retention of {topic} changes only in this region: apply the file in the others too");
            Notice::InputWarning(&text).emit();
        }
    }
}

fn invalid_file(file: &str, errors: &[String]) -> Failure {
    let lines: String = errors.iter().take(ERRORS_SHOWN_MAX).map(|error| format!("{file}: {error:.1000}\n")).collect();
    match errors.len().saturating_sub(ERRORS_SHOWN_MAX) {
        0 => Failure::config(format!("{lines}Nothing was changed")),
        more => Failure::config(format!("{lines}and {more} more. Nothing was changed")),
    }
}
