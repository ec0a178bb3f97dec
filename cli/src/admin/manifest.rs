//! `meridian admin export` and `apply`: prints a manifest, or shows, confirms and applies the changes that it needs.

use crate::admin::show;
use crate::admin::show::OutputFormat;
use client::admin::api::{Api, entries, strings};
use client::admin::manifest::{self, Outcome, Step, plan_with_pipelines};
use client::admin::request::Request;
use client::exit::Failure;
use serde_json::{Value, json};
use std::time::Duration;

/// A manifest takes many requests, so each waits this long for the tenant's quota `admin-requests`.
pub(super) const THROTTLE_WAIT: Duration = Duration::from_secs(60);

pub(super) async fn export(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let is_all = entries(&request.local).next().is_none();
    let mut scope = json!({});
    for name in strings(&request.local["namespaces"]) {
        let name = base::NamespaceName::parse(name).map_err(Failure::usage)?;
        scope[name.tenant().as_str()][name.local()] = Value::Null;
    }
    strings(&request.local["tenants"]).for_each(|name| scope[name] = Value::Null);
    let manifest = manifest::export(api, if is_all { &Value::Null } else { &scope }).await?;
    warn_of_acls(api, &manifest).await?;
    show::print(&manifest, if form == OutputFormat::Table { OutputFormat::Yaml } else { form })
}

/// A region that is set up from the manifest would have the grants without the denials.
async fn warn_of_acls(api: &Api, manifest: &Value) -> Result<(), Failure> {
    for (tenant, own) in entries(&manifest["tenants"]) {
        for namespace in entries(&own["namespaces"]).filter_map(|(name, _)| base::NamespaceName::new(tenant, name).ok())
        {
            if api.find(&format!("{}?limit=1", client::admin::acls::path(&namespace))).await?["next"].is_string() {
                let command = format!("meridian acl list --namespace {namespace} -o json");
                term::error_line(&format!(
                    "warning: the ACLs of {namespace} are not in the manifest: save them with `{command}`"
                ));
            }
        }
    }
    Ok(())
}

pub(super) async fn apply(api: &Api, request: &Request, form: OutputFormat) -> Result<(), Failure> {
    let file =
        request.local["file"].as_str().ok_or_else(|| Failure::usage("name the file: meridian admin apply FILE"))?;
    let wanted = manifest::load(file)?;
    let plan = || plan_with_pipelines(api, file, &wanted, request.is("prune"));
    let mut steps = plan().await?;
    let diff = |steps: &[Step]| steps.iter().map(Step::to_string).collect::<Vec<_>>();
    let shown = diff(&steps);
    let will_apply = !request.is("dry") && !steps.is_empty();
    if form == OutputFormat::Table {
        show::lines(&shown)?;
    }
    if will_apply && !request.is("yes") {
        if form != OutputFormat::Table {
            term::error_line(&term::escape_controls(&shown.join("\n")));
        }
        term::confirm("Make these changes?", "--yes or --dry-run")?;
        steps = plan().await?;
        if diff(&steps) != shown {
            return Err(Failure::refused(
                "another client has changed the region meanwhile: apply again. Nothing was changed",
            ));
        }
    }
    if will_apply {
        manifest::execute(api, &mut steps).await;
    }
    report(&steps, form)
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
