//! Comparison of the acks of one topic's replicated subscriptions across regions.
//!
//! Regions merge acks asynchronously, so they differ briefly while consumers run. Each region exports its acks (a *claim*); the
//! others report which of those entries they store and have not acknowledged. Acks are only ever added, so the same claims are
//! rechecked until nothing is missing, or for longer than a sync between healthy regions takes.
//!
//! **States**  Listing → for each subscription: Fetching → Comparing ⇄ waiting → done
//!
//! **Invariants**
//! - A1  each region has at most one outstanding request.
//! - A2  acks missing in a region without an open link are no difference: they are counted as in flight.
//! - A3  it ends after [`ROUNDS_MAX`] rounds, however busy consumers are.
//!
//! **Out of scope**  The content of claims (`cursors`): only regions decode them.

use crate::hex::HexBytes;
use base::{Position, RegionId, RegionName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Rounds per claim, and the first delay between rounds; the delay doubles each time, 6.3 s in all.
const ROUNDS_MAX: u32 = 7;
const RETRY_DELAY_MS: u64 = 100;

/// A request to a region: list subscriptions, export the claims of one, or compare a claim.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AckCheckRequest {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subscription: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claim: Option<HexBytes>,
    /// Asks for one page of the claims, from this position on. Older versions ignore it and return all claims.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub page: Option<Position>,
}

/// The acks in a claim that a region lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum MissingAcks {
    Nothing,
    /// The subscription is not there, or not replicated.
    Subscription,
    /// One of the two regions has a later seek.
    Seek,
    Entries {
        count: u64,
        /// The origin region and position of the first one.
        first: Option<(RegionId, Position)>,
    },
}

/// A region's response.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AckCheckResponse {
    /// The replicated subscriptions.
    pub subscriptions: Vec<String>,
    pub claims: Vec<HexBytes>,
    /// Where the next page of claims starts, if there is one.
    pub next_page: Option<Position>,
    /// The regions that new acks are streamed to.
    pub told: BTreeSet<RegionName>,
    pub lacks: Option<MissingAcks>,
}

/// A request for the region at this index of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckCheckQuery {
    pub region: usize,
    pub request: AckCheckRequest,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckMismatch {
    /// These are acknowledged in the other region, and not here.
    Entries { count: u64, first: Option<(RegionId, Position)> },
    /// The regions are in different seek epochs.
    Seek,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckDifference {
    pub subscription: String,
    pub region: RegionName,
    pub other: RegionName,
    pub mismatch: AckMismatch,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AckCheckResult {
    /// Subscriptions that were compared.
    pub subscriptions: u64,
    /// Per region, the number of acks that have not reached it yet.
    pub in_flight: BTreeMap<RegionName, u64>,
    /// Subscriptions that a region does not have, or does not replicate.
    pub missing_subscriptions: BTreeSet<(String, RegionName)>,
    /// The first difference; the check stops there.
    pub difference: Option<AckDifference>,
}

/// One region's claim, to be compared in another region.
#[derive(Clone, Debug)]
struct Comparison {
    source: usize,
    target: usize,
    claim: HexBytes,
    is_streamed: bool,
    missing: MissingAcks,
}

#[derive(Debug)]
enum Stage {
    Listing,
    Fetching,
    Comparing,
}

/// State machine that compares the acks of one topic.
#[derive(Debug)]
pub struct AckCheck {
    regions: Vec<RegionName>,
    stage: Stage,
    responded: BTreeSet<usize>,
    /// The next page of each region that has more claims.
    pages: BTreeMap<usize, Position>,
    /// Subscriptions that are still to be compared; the last is next.
    names: Vec<String>,
    name: String,
    comparisons: Vec<Comparison>,
    /// Comparisons to repeat in the next round.
    retries: Vec<Comparison>,
    round: u32,
    result: AckCheckResult,
    is_done: bool,
}

impl AckCheck {
    pub fn new(regions: Vec<RegionName>) -> Self {
        Self {
            regions,
            stage: Stage::Listing,
            responded: BTreeSet::new(),
            pages: BTreeMap::new(),
            names: Vec::new(),
            name: String::new(),
            comparisons: Vec::new(),
            retries: Vec::new(),
            round: 0,
            result: AckCheckResult::default(),
            is_done: false,
        }
    }

    pub fn result(&self) -> Option<&AckCheckResult> {
        self.is_done.then_some(&self.result)
    }

    /// How long to wait before the next requests, milliseconds.
    pub fn delay_ms(&self) -> u64 {
        let is_again = matches!(self.stage, Stage::Comparing) && self.round > 0 && self.responded.is_empty();
        if is_again { RETRY_DELAY_MS << (self.round - 1) } else { 0 }
    }

    /// The requests to send now (A1); empty once there is a result.
    pub fn requests(&self) -> Vec<AckCheckQuery> {
        if self.is_done {
            return Vec::new();
        }
        let subscription = match self.stage {
            Stage::Listing => None,
            Stage::Fetching | Stage::Comparing => Some(self.name.clone()),
        };
        let query = |region, claim| {
            let page = self.pages.get(&region).copied().unwrap_or(Position::EARLIEST);
            let page = matches!(self.stage, Stage::Fetching).then_some(page);
            AckCheckQuery { region, request: AckCheckRequest { subscription: subscription.clone(), claim, page } }
        };
        if !matches!(self.stage, Stage::Comparing) {
            let waiting = (0..self.regions.len()).filter(|region| !self.responded.contains(region));
            return waiting.map(|region| query(region, None)).collect();
        }
        let next = |judge| self.comparisons.iter().find(|case| case.target == judge);
        let next = (0..self.regions.len()).filter_map(next);
        next.map(|case| query(case.target, Some(case.claim.clone()))).collect()
    }

    /// Handles a response; `None` if the region has no such topic.
    pub fn handle_response(&mut self, region: usize, response: Option<AckCheckResponse>) {
        let response = response.unwrap_or_default();
        self.responded.insert(region);
        match self.stage {
            Stage::Listing => self.names.extend(response.subscriptions),
            Stage::Fetching => self.add_claims(region, &response),
            Stage::Comparing => {
                if let Some(at) = self.comparisons.iter().position(|case| case.target == region) {
                    let mut case = self.comparisons.remove(at);
                    case.missing = response.lacks.unwrap_or(MissingAcks::Subscription);
                    if case.missing != MissingAcks::Nothing {
                        self.retries.push(case);
                    }
                }
            }
        }
        if self.requests().is_empty() {
            self.advance();
        }
    }

    fn add_claims(&mut self, source: usize, response: &AckCheckResponse) {
        self.pages.remove(&source);
        if let Some(next) = response.next_page {
            self.pages.insert(source, next);
            self.responded.remove(&source);
        }
        for target in (0..self.regions.len()).filter(|target| *target != source) {
            let is_streamed = self.regions.get(target).is_some_and(|name| response.told.contains(name));
            let case = |claim: &HexBytes| Comparison {
                source,
                target,
                claim: claim.clone(),
                is_streamed,
                missing: MissingAcks::Nothing,
            };
            self.comparisons.extend(response.claims.iter().map(case));
        }
    }

    /// Called when all requests have a response.
    fn advance(&mut self) {
        self.responded.clear();
        match self.stage {
            Stage::Listing => {
                self.names.sort_unstable_by(|a, b| b.cmp(a));
                self.names.dedup();
                return self.next_subscription();
            }
            Stage::Fetching => {
                self.stage = Stage::Comparing;
                self.round = 0;
            }
            Stage::Comparing => self.round += 1,
        }
        if !self.retries.is_empty() && self.round < ROUNDS_MAX {
            self.comparisons = std::mem::take(&mut self.retries);
        }
        if self.comparisons.is_empty() {
            self.finish_subscription();
            self.next_subscription();
        }
    }

    fn next_subscription(&mut self) {
        match self.names.pop().filter(|_| self.result.difference.is_none()) {
            Some(name) => {
                self.name = name;
                self.stage = Stage::Fetching;
            }
            None => self.is_done = true,
        }
    }

    /// Records the acks that are still missing after the last round (A3).
    fn finish_subscription(&mut self) {
        self.result.subscriptions += 1;
        for case in std::mem::take(&mut self.retries) {
            let (Some(region), Some(other)) = (self.regions.get(case.target), self.regions.get(case.source)) else {
                continue;
            };
            let mismatch = match case.missing {
                MissingAcks::Nothing => continue,
                MissingAcks::Subscription => {
                    self.result.missing_subscriptions.insert((self.name.clone(), region.clone()));
                    continue;
                }
                MissingAcks::Entries { count, .. } if !case.is_streamed => {
                    *self.result.in_flight.entry(region.clone()).or_default() += count; // A2
                    continue;
                }
                MissingAcks::Seek if !case.is_streamed => {
                    *self.result.in_flight.entry(region.clone()).or_default() += 1;
                    continue;
                }
                MissingAcks::Entries { count, first } => AckMismatch::Entries { count, first },
                MissingAcks::Seek => AckMismatch::Seek,
            };
            let subscription = self.name.clone();
            let region = region.clone();
            let other = other.clone();
            self.result.difference.get_or_insert(AckDifference { subscription, region, other, mismatch });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    /// Entries by number; a claim is a list of them.
    struct Region {
        acked: BTreeSet<u8>,
        streams_acks: bool,
    }

    fn names() -> Vec<RegionName> {
        ["east", "west"].map(|name| RegionName::parse(name).unwrap()).into()
    }

    /// Compares the regions; `meanwhile` runs during every delay.
    fn check(
        mut regions: [Option<Region>; 2],
        mut meanwhile: impl FnMut(&mut [Option<Region>; 2]),
    ) -> (AckCheckResult, u64) {
        let mut check = AckCheck::new(names());
        let mut waited = 0;
        while check.result().is_none() {
            if check.delay_ms() > 0 {
                waited += check.delay_ms();
                meanwhile(&mut regions);
            }
            for AckCheckQuery { region, request } in check.requests() {
                let response = regions[region].as_ref().map(|region| respond(region, &request));
                check.handle_response(region, response);
            }
        }
        (check.result().unwrap().clone(), waited)
    }

    fn respond(region: &Region, request: &AckCheckRequest) -> AckCheckResponse {
        let mut response = AckCheckResponse::default();
        match (&request.subscription, &request.claim) {
            (None, _) => response.subscriptions = vec!["s".to_owned()],
            (Some(_), None) => {
                let from = u8::try_from(request.page.unwrap().entry.0).unwrap_or(0);
                let mut rest = region.acked.range(from..).copied();
                response.claims = vec![HexBytes(rest.by_ref().take(10).collect())];
                response.next_page = rest.next().map(|entry| Position::new(LedgerId(7), i64::from(entry)));
                response.told = names().into_iter().filter(|_| region.streams_acks).collect();
            }
            (Some(_), Some(claim)) => {
                let lacking: Vec<u8> = claim.0.iter().filter(|entry| !region.acked.contains(entry)).copied().collect();
                let first = lacking.first().map(|entry| (RegionId(1), Position::new(LedgerId(7), i64::from(*entry))));
                let lack = MissingAcks::Entries { count: lacking.len() as u64, first };
                response.lacks = Some(if first.is_none() { MissingAcks::Nothing } else { lack });
            }
        }
        response
    }

    fn region(acked: &[u8], streams_acks: bool) -> Option<Region> {
        Some(Region { acked: acked.iter().copied().collect(), streams_acks })
    }

    #[test]
    fn a_difference_in_the_last_page_of_claims_is_found() {
        let all: Vec<u8> = (0..25).collect();
        let (result, _) = check([region(&all, true), region(&all[..24], true)], |_| ());
        let first = Some((RegionId(1), Position::new(LedgerId(7), 24)));
        assert_eq!(result.difference.unwrap().mismatch, AckMismatch::Entries { count: 1, first });
    }

    #[test]
    fn equal_sets_are_found_equal_without_a_retry() {
        let (result, waited) = check([region(&[1, 2], true), region(&[1, 2], true)], |_| ());
        assert_eq!((result, waited), (AckCheckResult { subscriptions: 1, ..AckCheckResult::default() }, 0));
    }

    #[test]
    fn acks_synced_during_the_check_are_no_difference() {
        let mut entry = 3;
        let (result, waited) = check([region(&[1, 2, 3], true), region(&[1], true)], |regions| {
            let [Some(east), Some(west)] = regions else { return };
            west.acked.extend(&east.acked);
            entry += 1;
            east.acked.insert(entry);
        });
        assert_eq!((result.difference, waited), (None, RETRY_DELAY_MS));
    }

    #[test]
    fn acks_that_never_arrive_are_a_difference_unless_the_link_is_down() {
        let (result, _) = check([region(&[1, 2, 3], true), region(&[1], true)], |_| ());
        let found = result.difference.unwrap();
        assert_eq!((found.region.as_str(), found.other.as_str(), found.subscription.as_str()), ("west", "east", "s"));
        let first = Some((RegionId(1), Position::new(LedgerId(7), 2)));
        assert_eq!(found.mismatch, AckMismatch::Entries { count: 2, first });
        let (result, _) = check([region(&[1, 2, 3], false), region(&[1], true)], |_| ());
        assert_eq!((result.difference, result.in_flight.values().sum::<u64>()), (None, 2));
    }

    #[test]
    fn a_region_without_the_subscription_is_named_and_makes_no_difference() {
        let (result, _) = check([region(&[1], true), None], |_| ());
        assert_eq!((result.difference, result.missing_subscriptions.len()), (None, 1));
    }
}
