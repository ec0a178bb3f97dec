//! `meridian geo protect` and `unprotect`: make standby regions mirror a namespace or a tenant, or end that.
//!
//! **Out of scope**  The steps (`client::geo::protect`).

use super::{CommonArgs, check};
use base::RegionName;
use client::exit::Failure;
use client::geo::auto_failover::Wanted;
use client::geo::protect::{self, Protection};
use client::geo::regions::parse_region_arg;
use client::geo::scope::Scope;
use client::runtime::block_on;
use parity::pluralize;
use serde_json::json;
use std::time::Duration;
use tenancy::GeoDurability;

const MAX_LOSS_MAX: Duration = Duration::from_secs(86_400);

#[derive(Debug, clap::Args)]
pub(crate) struct ScopeArgs {
    #[command(flatten)]
    pub(super) common: CommonArgs,
    /// This namespace
    #[arg(long, value_name = "TENANT/NAMESPACE", conflicts_with = "tenant", required_unless_present = "tenant")]
    namespace: Option<String>,
    /// All namespaces of this tenant, also those that it creates later
    #[arg(long, value_name = "TENANT")]
    tenant: Option<String>,
    /// How to reach a region, instead of its registered address: NAME=URL or NAME=CONTEXT; may be repeated
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
}

impl ScopeArgs {
    pub(super) fn read(&self) -> Result<(Scope, Vec<(RegionName, String)>), Failure> {
        let regions = self.region.iter().map(|text| parse_region_arg(text)).collect::<Result<_, _>>()?;
        Ok((Scope::read(self.tenant.as_deref(), self.namespace.as_deref(), None)?, regions))
    }
}

#[derive(Debug, clap::Args)]
#[command(
    after_help = "The regions must be registered in each other, and the caller must be a super user in all. The tenant and its namespaces \
are created in the standbys. Running it again is harmless, and finishes an interrupted run. It ends with the result of `geo check`.\n\nExamples:\n  \
meridian geo protect --namespace acme/orders --primary east --standby west\n  meridian geo protect --tenant acme --primary east --standby west,north\n  \
meridian geo protect --namespace acme/orders --primary east --standby west --auto-failover 5s --max-loss 1s"
)]
pub(crate) struct ProtectArgs {
    #[command(flatten)]
    scope: ScopeArgs,
    /// The region that serves the clients
    #[arg(long, value_name = "REGION")]
    primary: String,
    /// The regions that mirror it, separated by commas
    #[arg(long, value_name = "REGION", required = true, value_delimiter = ',')]
    standby: Vec<String>,
    /// Fail over without an operator once the primary has been silent for this long, such as 5s. Needs three voters: regions and witnesses
    #[arg(long, value_name = "DURATION", value_parser = term::duration::seconds)]
    auto_failover: Option<Duration>,
    /// The most that a failover may lose, in whole seconds. With 0, receipts wait for a standby [default: no limit]
    #[arg(long, value_name = "DURATION", value_parser = term::duration::seconds)]
    max_loss: Option<Duration>,
    /// What happens to the messages that only a lost primary had, when it returns [default: publish]
    #[arg(long, value_name = "ACTION", ignore_case = true)]
    late_messages: Option<LateMessages>,
    /// Make standbys that have replicas of their own exact copies now. They copy all messages again, and cannot take over meanwhile
    #[arg(long)]
    convert: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum LateMessages {
    /// Publish those that can neither repeat a result nor replace a newer value
    Publish,
    /// Keep all of them for `meridian geo late`
    Hold,
}

impl ProtectArgs {
    fn protection(&self) -> Result<Protection, Failure> {
        let parse = |name: &String| RegionName::parse(name.trim()).map_err(Failure::usage);
        let max_loss_s = self.max_loss_s()?;
        let auto_failover = self
            .auto_failover
            .map(|timeout| Wanted { timeout_ms: u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX), max_loss_s });
        // Without voters that can bar a standby, the bound is a policy of the namespace.
        let geo_durability = max_loss_s.filter(|_| auto_failover.is_none()).map(|seconds| match seconds {
            0 => GeoDurability::Sync { regions: 1 },
            seconds => GeoDurability::Bounded { seconds },
        });
        Ok(Protection {
            primary: parse(&self.primary)?,
            standbys: self.standby.iter().map(parse).collect::<Result<_, _>>()?,
            auto_failover,
            converts: self.convert,
            holds_late_messages: self.late_messages.map(|action| action == LateMessages::Hold),
            geo_durability,
        })
    }

    fn max_loss_s(&self) -> Result<Option<u32>, Failure> {
        if self.max_loss.is_some_and(|loss| loss.subsec_nanos() > 0) {
            return Err(Failure::usage("--max-loss takes whole seconds, such as 1s"));
        }
        if self.max_loss.is_some_and(|loss| loss > MAX_LOSS_MAX) {
            return Err(Failure::usage(format!("--max-loss must be from 0 to {} seconds", MAX_LOSS_MAX.as_secs())));
        }
        Ok(self.max_loss.map(|loss| u32::try_from(loss.as_secs()).unwrap_or(u32::MAX)))
    }
}

/// Runs `protect`.
pub(super) fn protect(args: &ProtectArgs) -> Result<(), Failure> {
    let (scope, regions) = args.scope.read()?;
    let common = &args.scope.common;
    let wanted = args.protection()?;
    if wanted.standbys.contains(&wanted.primary) {
        return Err(Failure::usage(format!("region {} is the primary, and cannot be a standby too", wanted.primary)));
    }
    let reports = block_on(protect::protect(common.api.access()?, &regions, &scope, &wanted))?;
    reports.iter().try_for_each(|(to, report)| check::print(report, to, common.output.is_json()))?;
    if common.output.is_json() {
        return Ok(());
    }
    let count = pluralize((reports.len() / wanted.standbys.len()) as u64, "namespace");
    let later = if matches!(scope, Scope::Tenant(_)) { ", and so are those that the tenant creates later" } else { "" };
    let advice = if reports.iter().all(|(_, report)| report.is_ready()) {
        ""
    } else {
        "; run `meridian geo check` until it passes"
    };
    let how = if wanted.auto_failover.is_some() { " with automatic failover" } else { "" };
    term::output(&format!("{count} protected{how}{later}{advice}"))
}

/// Runs `unprotect`.
pub(super) fn unprotect(args: &ScopeArgs) -> Result<(), Failure> {
    let (scope, regions) = args.read()?;
    let changed = block_on(protect::unprotect(args.common.api.access()?, &regions, &scope))?;
    term::output(&match args.common.output.is_json() {
        true => json!({ "unprotected": changed }).to_string(),
        false => format!("{} no longer protected", pluralize(changed.len() as u64, "namespace")),
    })
}
