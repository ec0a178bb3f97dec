//! Readiness checks, switchovers and failovers of one namespace, run by the code of `meridian geo` with the user's credentials.
//!
//! **Tests**  `chaos/live/python/ui/failover.py`, `chaos/live/python/console.py` and `chaos/live/python/console_doors.py`.

use crate::geo;
use base::{NamespaceName, RegionName};
use client::access::ClientConfig;
use client::exit::Failure;
use client::geo::check::check_all;
use client::geo::scope::Scope;
use parity::{MoveKind, MovePlan};
use serde::Deserialize;
use serde_json::{Value, json};
use std::time::Duration;

/// How long a switchover may keep clients waiting, as on the command line.
const PAUSE_MAX: Duration = Duration::from_secs(2);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Check {
    namespace: NamespaceName,
    to: RegionName,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Move {
    namespace: NamespaceName,
    to: RegionName,
    dry_run: bool,
    #[serde(default)]
    redeliver: bool,
    #[serde(default)]
    accept_loss: bool,
}

impl Check {
    /// The verdict and the obstacles of `meridian geo check`.
    pub(super) async fn run(self, access: ClientConfig) -> Result<Value, Failure> {
        let scope = Scope::Namespace(self.namespace.clone());
        let report = check_all(access, &[], &scope, &self.to).await?.pop();
        let report = report.ok_or_else(|| Failure::refused(format!("namespace {} does not exist", self.namespace)))?;
        Ok(json!({ "ready": report.is_ready(), "obstacles": report.obstacles }))
    }
}

impl Move {
    /// The JSON output of `meridian geo switchover` or `failover`.
    pub(super) async fn run(self, access: ClientConfig, kind: MoveKind) -> Result<Value, Failure> {
        let plan = MovePlan {
            kind,
            to: self.to,
            is_dry_run: self.dry_run,
            accepts_loss: self.accept_loss,
            redelivers: self.redeliver,
            pause_max: if kind == MoveKind::Failover { Duration::ZERO } else { PAUSE_MAX },
        };
        geo::move_one(access, self.namespace, plan).await
    }
}
