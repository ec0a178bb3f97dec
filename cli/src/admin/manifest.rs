//! `meridian admin export` and `apply`: a region's declarative configuration as one file.
//!
//! `layout` and `stored` define the file format and `shape` parses it. `fetch` reads a region into the same form, `plan` turns
//! the difference into steps, and `steps` executes them. `setup` offers this to other commands.
//!
//! **Invariants**
//! - I1  nothing changes until the whole file is parsed and compared with the region, and the steps are shown.
//! - I2  anything the file omits is unchanged; no step deletes a tenant, a namespace, a topic or a schema.
//! - I3  applying a file again produces no steps.

mod fetch;
mod layout;
mod plan;
pub(crate) mod setup;
mod shape;
mod steps;
mod stored;
#[cfg(test)]
mod tests;

use super::api::{Api, entries, strings};
use super::request::Request;
use super::show::{self, OutputFormat};
use super::yaml;
use crate::exit::Failure;
use crate::http::encode;
use crate::term;
use serde_json::{Map, Value, json};
use std::time::Duration;
use steps::{Outcome, Step};

/// The backoff for a lagging node doubles up to this: five seconds in total.
const BACKOFF_MAX: Duration = Duration::from_secs(3);
const ERRORS_SHOWN_MAX: usize = 20;

pub(super) async fn export(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let is_all = entries(&request.local).next().is_none();
    let mut scope = json!({});
    for name in strings(&request.local["namespaces"]) {
        let name = base::NamespaceName::parse(name).map_err(Failure::usage)?;
        scope[name.tenant().as_str()][name.local()] = Value::Null;
    }
    strings(&request.local["tenants"]).for_each(|name| scope[name] = Value::Null);
    let none = json!({});
    let (groups, scope) = if is_all { (&Value::Null, &Value::Null) } else { (&none, &scope) };
    let region = fetch::region(api, groups, scope).await?;
    for (name, namespaces) in entries(scope) {
        let tenant =
            region["tenants"].get(name).ok_or_else(|| Failure::refused(format!("Tenant does not exist: {name}")))?;
        if let Some((local, _)) = entries(namespaces).find(|(local, _)| tenant["namespaces"].get(local).is_none()) {
            return Err(Failure::refused(format!("Namespace does not exist: {name}/{local}")));
        }
    }
    show::print(&layout::FILE.normalize(&region), if form == OutputFormat::Table { OutputFormat::Yaml } else { form })
}

pub(super) async fn apply(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let file =
        request.local["file"].as_str().ok_or_else(|| Failure::usage("name the file: meridian admin apply FILE"))?;
    let wanted = shape::read(&layout::FILE, &yaml::read_text(file)?).map_err(|errors| invalid_file(file, &errors))?;
    let mut steps = plan_steps(api, file, &wanted).await?;
    let diff = |steps: &[Step]| steps.iter().map(Step::to_string).collect::<Vec<_>>();
    let (shown, will_apply) = (diff(&steps), !request.is("dry") && !steps.is_empty());
    if form == OutputFormat::Table {
        show::lines(&shown)?;
    }
    if will_apply && !request.is("yes") {
        if form != OutputFormat::Table {
            term::error_line(&show::escape_controls(&shown.join("\n")));
        }
        term::confirm("Make these changes?", "--yes or --dry-run")?;
        steps = plan_steps(api, file, &wanted).await?;
        if diff(&steps) != shown {
            return Err(Failure::refused(
                "another client has changed the region meanwhile: apply again. Nothing was changed",
            ));
        }
    }
    // I1
    if will_apply {
        steps::execute(&mut steps, &async |request| send(api, request).await).await;
    }
    report(&steps, form)
}

/// Retries on 404, which changes nothing: a node may not yet see an object that another node just created.
async fn send(api: &Api, request: &Request) -> Outcome {
    let mut backoff = Duration::from_millis(5);
    loop {
        match api.request(request.method, &request.path, request.body.as_ref()).await {
            Ok(response) if response.status == 404 && backoff < BACKOFF_MAX => tokio::time::sleep(backoff).await,
            response => return Outcome::of(response),
        }
        backoff *= 2;
    }
}

async fn plan_steps(api: &Api, file: &str, wanted: &Value) -> Result<Vec<Step>, Failure> {
    let each = |of: &Value, inner: &dyn Fn(&Value) -> Value| {
        Value::Object(entries(of).map(|(name, one)| (name.clone(), inner(one))).collect::<Map<_, _>>())
    };
    let names = |of: &Value| each(of, &|_| Value::Null);
    let scope =
        each(&wanted["tenants"], &|tenant| each(&tenant["namespaces"], &|namespace| names(&namespace["topics"])));
    let actual = fetch::region(api, &names(&wanted["resourceGroups"]), &scope).await?;
    let mut plan = plan::plan(wanted, &actual, api.clusters().await?);
    for group in plan.groups.iter().filter(|group| wanted["resourceGroups"].get(group).is_none()) {
        // If the caller may not read groups, the step reports the error instead.
        if api.request("GET", &format!("/admin/v2/resourcegroups/{}", encode(group)), None).await?.status == 404 {
            plan.errors.push(format!("there is no resource group {group}: add it to resourceGroups"));
        }
    }
    if plan.errors.is_empty() { Ok(plan.steps) } else { Err(invalid_file(file, &plan.errors)) }
}

fn invalid_file(file: &str, errors: &[String]) -> Failure {
    let lines: String = errors.iter().take(ERRORS_SHOWN_MAX).map(|error| format!("{file}: {error:.1000}\n")).collect();
    match errors.len().saturating_sub(ERRORS_SHOWN_MAX) {
        0 => Failure::config(format!("{lines}Nothing was changed")),
        more => Failure::config(format!("{lines}and {more} more. Nothing was changed")),
    }
}

fn report(steps: &[Step], form: OutputFormat) -> Result<(), Failure> {
    let applied = steps.iter().filter(|step| step.outcome == Outcome::Applied).count();
    let summary = format!("{applied} of {} changes applied", steps.len());
    let failed: Vec<String> =
        steps.iter().filter_map(|step| Some(format!("{}: {}\n", step.description, step.outcome.reason()?))).collect();
    match form {
        OutputFormat::Table if steps.is_empty() => term::output("no changes")?,
        OutputFormat::Table if failed.is_empty() => term::output(&summary)?,
        OutputFormat::Table => show::lines(
            &steps.iter().map(|step| format!("{:<12} {}", step.outcome.label(), step.description)).collect::<Vec<_>>(),
        )?,
        OutputFormat::Json | OutputFormat::Yaml => show::print(&steps.iter().map(Step::to_json).collect(), form)?,
    }
    if failed.is_empty() {
        return Ok(());
    }
    let message = format!("{}{summary}; apply the file again for the remaining changes", failed.concat());
    let is_lost = steps.iter().any(|step| matches!(step.outcome, Outcome::Unknown(_)));
    Err(if is_lost { Failure::unreachable(message) } else { Failure::refused(message) })
}
