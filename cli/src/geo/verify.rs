//! `meridian geo verify`: compares log digests from all regions of a namespace, topic by topic. In a protected namespace
//! it also compares every other kind of state that standbys mirror.
//!
//! **Invariants**
//! - V1  topics are reported in name order, so that an interrupted run can resume with `--after`.
//! - V2  every topic is checked, even after a difference; the last line names the first difference.
//!
//! **Out of scope**  The comparison (`client::geo::verify`), output (`verify_report`).

use super::{CommonArgs, verify_report};
use base::TopicName;
use client::exit::Failure;
use client::geo::check::mirror_differences;
use client::geo::difference::{TopicOutcome, VerifyTally};
use client::geo::regions::{Regions, namespaces, parse_region_arg};
use client::geo::scope::Scope;
use client::geo::verify::compare;
use client::geo::{inventory, policies};
use client::runtime::block_on;
use parity::pluralize;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Regions are contacted at their registered addresses (`meridian admin clusters get NAME`). They read their \
         logs slowly enough not to affect publishers.\n\nExit code 0: the regions are equal; 1: they differ, and the first difference is \
         named.\n\nExamples:\n  meridian geo verify --namespace acme/orders\n  meridian geo verify --topic \
         acme/orders/new --region west=https://west:8443"
)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// Only topics of this namespace [default: every replicated one]
    #[arg(long, value_name = "TENANT/NAMESPACE", conflicts_with = "topic")]
    namespace: Option<String>,
    /// Only this topic, with its partitions
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// How to reach a region, instead of its registered address: NAME=URL or NAME=CONTEXT; may be repeated
    #[arg(long, value_name = "NAME=URL")]
    region: Vec<String>,
    /// Resume after this topic
    #[arg(long, value_name = "TOPIC")]
    after: Option<String>,
    /// Number of topics compared concurrently
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..=64))]
    parallel: u8,
}

/// Runs the command.
pub(super) fn run(args: &VerifyArgs) -> Result<(), Failure> {
    let scope = Scope::read(None, args.namespace.as_deref(), args.topic.as_deref())?;
    let after = args.after.as_deref().map(TopicName::parse).transpose().map_err(Failure::usage)?;
    let overrides = args.region.iter().map(|text| parse_region_arg(text)).collect::<Result<Vec<_>, _>>()?;
    let first = args.common.api.access()?;
    let mut differences = Vec::new();
    let tally = block_on(async {
        let mut regions = Regions::find(first.clone(), &scope.wider().path(), &overrides).await?;
        let mut tally = VerifyTally::default();
        // V1
        for namespace in namespaces(&regions, &scope).await? {
            let policies = policies::read(regions.own()?, &namespace).await?;
            let clients = regions.of(&namespace, inventory::regions_of_topics(&policies)).await?;
            if clients.len() < 2 {
                continue;
            }
            let mut tasks = inventory::tasks(&clients, &namespace, &policies, &scope).await?;
            tasks.retain(|(topic, _)| after.as_ref().is_none_or(|after| topic > after));
            let parallel = usize::from(args.parallel);
            let is_json = args.common.output.is_json();
            let on_result = |topic: &TopicName, finding: TopicOutcome| {
                verify_report::print_result(topic, &finding, is_json, &mut tally)
            };
            compare(tasks, parallel, on_result).await?; // V2
            if args.topic.is_none() {
                let found = mirror_differences(regions.own()?, first.clone(), &overrides, &namespace).await?;
                differences.extend(found.into_iter().map(|obstacle| (namespace.clone(), obstacle)));
            }
        }
        Ok(tally)
    })?;
    match tally.first {
        Some(first) => {
            let equal = tally.equal;
            let different = tally.different;
            Err(Failure::refused(format!(
                "{different} of {} not the same, first {first}",
                pluralize(equal + different, "topic")
            )))
        }
        None if let Some((namespace, first)) = differences.first() => Err(Failure::refused(format!(
            "the topics are the same, but not all state of {namespace}: {first}\n  what to do: {}; `meridian geo check` lists all differences",
            first.remedy
        ))),
        None if tally.equal == 0 => Err(Failure::refused(
            "there is nothing to compare: no topic of a namespace that is replicated; see `meridian admin namespaces get NAME`",
        )),
        None if args.common.output.is_json() => Ok(()),
        None => term::output(&format!("{} compared, the same in all regions", pluralize(tally.equal, "topic"))),
    }
}
