//! The recovery of a region that has lost its majority (ADR 0068).
//!
//! The API only authorizes a request. The I/O layer finds the survivors, and has the one with the newest metadata apply the plan.

mod plan;
mod report;

pub use plan::RecoveryPlan;
pub use report::RecoveryReport;

use crate::HttpBody;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, ok};
use base::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The only path that a node serves while it waits for its region's metadata.
pub const RECOVERY_PATH: &str = "/admin/v2/cluster/recovery";

/// What an operator asks of the surviving nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecoveryRequest {
    /// Report what a recovery would lose.
    Preview,
    /// Recover, if these are still the survivors.
    Apply { survivors: BTreeSet<NodeId> },
}

pub(crate) fn preview(_context: &Context<'_>, _call: Call) -> Next {
    reply(RecoveryRequest::Preview)
}

pub(crate) fn apply(_context: &Context<'_>, call: Call) -> Next {
    let ids = call.query_param("survivors").unwrap_or_default().split(',');
    let survivors: Result<BTreeSet<NodeId>, _> = ids.map(|id| id.trim().parse().map(NodeId)).collect();
    let rule = "survivors must list the IDs of the surviving nodes, as a GET of this path shows them: ?survivors=1,4";
    let survivors = survivors.map_err(|_| ApiError::new(400, rule))?;
    reply(RecoveryRequest::Apply { survivors })
}

fn reply(request: RecoveryRequest) -> Next {
    Ok(Step::Reply(ok("application/json", HttpBody::Recovery(request))))
}
