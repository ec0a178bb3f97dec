//! `export` and `apply` for other commands: values in the form of the file, and nothing printed.

pub(crate) use super::plan::is_same_schema;

use super::steps::{self, Outcome, Step};
use super::{fetch, layout, plan_steps, send};
use crate::admin::api::Api;
use crate::exit::Failure;
use serde_json::Value;

/// What faults of the wanted settings are said to be in.
const SOURCE: &str = "the backup";

/// The resource groups and tenants of two scopes (`survey`).
pub(crate) async fn read(api: &Api, groups: &Value, tenants: &Value) -> Result<Value, Failure> {
    Ok(layout::FILE.normalize(&fetch::region(api, groups, tenants).await?))
}

/// What would have to change for the region to be as wanted, a line each.
pub(crate) async fn differences(api: &Api, wanted: &Value) -> Result<Vec<String>, Failure> {
    Ok(plan_steps(api, SOURCE, wanted).await?.iter().map(Step::to_string).collect())
}

/// Makes these changes.
///
/// # Errors
/// The first one that is refused; 69 where its outcome is unknown.
pub(crate) async fn apply(api: &Api, wanted: &Value) -> Result<(), Failure> {
    let mut steps = plan_steps(api, SOURCE, wanted).await?;
    steps::execute(&mut steps, &async |request| send(api, request).await).await;
    steps.iter().try_for_each(|step| match &step.outcome {
        Outcome::Rejected(reason) => Err(Failure::refused(format!("{}: {reason}", step.description))),
        Outcome::Unknown(reason) => Err(Failure::unreachable(format!("{}: {reason}", step.description))),
        Outcome::Applied | Outcome::NotApplied => Ok(()),
    })
}
