//! Warnings of the commands that leave an automatic failover without a standby that can take over (ADR 0065).
//!
//! None of them fails a command: its change has been made, and may be intended.

use crate::clock;
use crate::geo::auto_failover::{status, verdicts_of, voter_status_with_verdicts};
use crate::geo::protect::Regions;
use crate::geo::topology::{Primaries, primaries};
use crate::notice::Notice;
use base::{NamespaceName, RegionName};
use parity::{MoveRegion, Verdict, pluralize};
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{AutoFailover, FailoverSettings};

/// A standby reports a failure after two rehearsals.
const REHEARSAL_TIME: Duration = Duration::from_secs(8);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// After a start or a resumption: waits for the first rehearsals, and warns of the namespaces in which no standby can take over.
pub(super) async fn warn_unless_armed(regions: &Regions, records: &Primaries) {
    let homes: BTreeSet<_> = records.values().filter_map(|record| record.home.as_ref()).collect();
    let mut disarmed = Vec::new();
    for home in homes {
        for (namespace, verdicts) in await_rehearsals(regions, home, records).await {
            if !verdicts.iter().any(Verdict::can_take_over) {
                disarmed.push((namespace, verdicts));
            }
        }
    }

    let Some((first, verdicts)) = disarmed.first() else { return };
    let count = pluralize(disarmed.len() as u64, "namespace");
    let reason = match verdicts.iter().find_map(|verdict| Some((&verdict.standby, verdict.blockers.first()?))) {
        Some((standby, blocker)) => format!("region {standby}: {blocker}"),
        None => "it has no standby".to_owned(),
    };
    let text = format!(
        "no standby may be elected yet in {count}, such as {first} ({reason}): `meridian geo status` shows when one may"
    );
    Notice::InputWarning(&text).emit();
}

/// The verdicts on the standbys of those `records` whose primary is `home`.
async fn await_rehearsals(
    regions: &Regions,
    home: &RegionName,
    records: &Primaries,
) -> Vec<(NamespaceName, Vec<Verdict>)> {
    let deadline = clock::now() + REHEARSAL_TIME;
    loop {
        let status = match regions.http(home) {
            Ok(http) => voter_status_with_verdicts(http).await,
            Err(_) => None,
        };
        let reported = status.and_then(|status| status.verdicts);
        let own = records.iter().filter(|(_, record)| record.home.as_ref() == Some(home));
        let all: Vec<_> =
            own.map(|(name, record)| (name.clone(), verdicts_of(name, record, reported.as_ref()))).collect();

        let is_untested = |verdict: &Verdict| verdict.can_take_over() && verdict.rehearsal.is_none();
        let is_waiting = reported.is_some() && all.iter().flat_map(|(_, verdicts)| verdicts).any(is_untested);
        if !is_waiting || clock::now() >= deadline {
            return all;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// After the removal of a witness: warns of the paused failovers that have too few voters to resume.
pub(super) async fn warn_of_missing_voters(regions: &Regions, having: &[RegionName], removed: &RegionName) {
    let mut disarmed = BTreeSet::new();
    for region in having {
        let Ok(http) = regions.http(region) else { continue };
        let Ok((records, status)) = tokio::try_join!(primaries(http), status(regions, region)) else { continue };
        for (namespace, record) in records {
            let Some(auto) = record.auto_failover else { continue };
            let all = auto.settings.voters.iter().chain(status.witnesses.keys());
            let voters = all.filter(|voter| *voter != removed).cloned().collect();
            let remaining = FailoverSettings { voters, ..auto.settings };
            if remaining.check().is_err() {
                disarmed.insert(namespace);
            }
        }
    }

    let Some(first) = disarmed.first() else { return };
    let count = pluralize(disarmed.len() as u64, "namespace");
    let text = format!(
        "the automatic failover of {count}, such as {first}, has too few voters to resume: run `meridian geo add-witness`"
    );
    Notice::InputWarning(&text).emit();
}

/// The warning for a move to `to` that leaves no standby to elect, because some of the `regions` do not respond.
pub(super) fn after_move(auto: &AutoFailover, regions: &[MoveRegion], to: &RegionName) -> Option<String> {
    let voters = &auto.settings.voters;
    let others = regions.iter().filter(|region| region.name != *to && voters.contains(&region.name));
    let (present, absent): (Vec<_>, Vec<_>) = others.partition(|region| region.record.is_ok());

    // An election follows the failure of the new primary, so that has no vote in it.
    let votes = voters.iter().filter(|voter| *voter != to).count() - absent.len();
    let is_armed = !present.is_empty() && 2 * votes > voters.len();
    let first = absent.first().filter(|_| !is_armed)?;
    Some(format!(
        "this command does not reach region {name}. If it runs, name its address with --region {name}=URL. Otherwise no \
         standby can take over from region {to} automatically until region {name} has returned or is replaced",
        name = first.name
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::RegionId;

    fn name(region: &str) -> RegionName {
        RegionName::parse(region).unwrap()
    }

    /// After a move to west. Regions with a leading `-` do not respond.
    fn warning(regions: &[&str], witnesses: &[&str]) -> Option<String> {
        let region = |text: &&str| MoveRegion {
            name: name(text.trim_start_matches('-')),
            number: RegionId(1),
            record: if text.starts_with('-') { Err(String::new()) } else { Ok(Default::default()) },
        };
        let regions: Vec<_> = regions.iter().map(region).collect();
        let voters = regions.iter().map(|region| region.name.clone()).chain(witnesses.iter().map(|one| name(one)));
        let settings = FailoverSettings { timeout_ms: 5_000, max_loss_s: None, voters: voters.collect() };
        after_move(&AutoFailover::start(None, settings, 0).unwrap(), &regions, &name("west"))
    }

    #[test]
    fn a_move_warns_if_it_leaves_no_standby_or_no_majority() {
        assert_eq!(warning(&["east", "west"], &["a"]), None);
        assert!(warning(&["-east", "west"], &["a"]).unwrap().contains("until region east has returned"));
        assert!(warning(&["-east", "west", "north"], &["a"]).is_some(), "two of four voters are no majority");
        assert_eq!(warning(&["-east", "west", "north"], &["a", "b"]), None);
    }
}
