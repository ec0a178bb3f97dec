//! `meridian geo set-primary` and `remove-primary`: give a namespace a primary region, or let every region serve it again.
//!
//! **Out of scope**  Moving an existing primary (`migration`).

use super::CommonArgs;
use base::{NamespaceName, RegionName};
use client::exit::Failure;
use client::geo::primary;
use client::geo::regions::parse_region_arg;
use client::runtime::block_on;
use serde_json::json;
use tenancy::Publishers;

#[derive(Debug, clap::Args)]
pub(crate) struct NamespaceArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// The namespace
    #[arg(long, value_name = "TENANT/NAMESPACE")]
    namespace: String,
    /// How to reach a region, instead of its registered address: NAME=URL or NAME=CONTEXT; may be repeated
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
}

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Clients of other regions are redirected at once; messages that they have not acknowledged are delivered \
again. To change an existing primary, use `geo switchover`.\n\nExample:\n  meridian geo set-primary --namespace acme/orders --to east"
)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    target: NamespaceArgs,
    /// The primary region
    #[arg(long, value_name = "REGION")]
    to: String,
}

/// Runs `set-primary`.
pub(super) fn set(args: &SetArgs) -> Result<(), Failure> {
    change(&args.target, Some(&RegionName::parse(&args.to).map_err(Failure::usage)?))
}

/// Runs `remove-primary`.
pub(super) fn remove(args: &NamespaceArgs) -> Result<(), Failure> {
    change(args, None)
}

fn change(args: &NamespaceArgs, wanted: Option<&RegionName>) -> Result<(), Failure> {
    let namespace = NamespaceName::parse(&args.namespace).map_err(Failure::usage)?;
    let named = args.region.iter().map(|text| parse_region_arg(text)).collect::<Result<Vec<_>, _>>()?;
    let access = args.common.api.access()?;
    let (record, is_changed) = block_on(primary::set(access, &named, &namespace, wanted))?;
    term::output(&match (&record.home, record.publishers) {
        _ if args.common.output.is_json() => {
            json!({ "namespace": namespace, "primary": record.home, "changed": is_changed }).to_string()
        }
        (Some(primary), Publishers::Home) => format!("{namespace}: the primary region is {primary}"),
        (Some(primary), Publishers::Everywhere) => {
            format!("{namespace}: the primary region is {primary}; every region accepts producers")
        }
        (None, _) => format!("{namespace}: no primary region; every region serves its own clients"),
    })
}
