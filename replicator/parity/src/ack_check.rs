//! Whether the replicated subscriptions of one topic have acknowledged the same in several regions.
//!
//! **What**  Regions merge what they acknowledge, so they differ for a moment while consumers work. Each region says all that it has
//! (a claim); the others say what of it stands with them and is not acknowledged. What was claimed once can only be filled in, so
//! the same claims are put again until nothing is lacking, or until that has lasted longer than any way between healthy regions.
//!
//! **States**  Naming → for each subscription: Claiming → Judging ⇄ resting → done
//!
//! **Invariants**
//! - A1  each region is asked one thing at a time.
//! - A2  a region that no link leads to lacks nothing: it is on its way, and counted as such.
//! - A3  it ends after [`ROUNDS_MAX`] rounds, however busy consumers are.
//!
//! **Not here**  What claims say (`cursors`): only regions read them.

use crate::hex::HexBytes;
use base::{Position, RegionId, RegionName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// How often a claim is put, and how long the first rest is; each one after it is twice as long: 6.3 s in all.
const ROUNDS_MAX: u32 = 7;
const RETRY_DELAY_MS: u64 = 100;

/// What a region is asked: for names of subscriptions, for claims of one, or about a claim.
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

/// What of a claim is not acknowledged in a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum MissingAcks {
    Nothing,
    /// The subscription is not there, or not replicated.
    Subscription,
    /// One of the two follows a later seek.
    Seek,
    Entries {
        count: u64,
        /// The first, by its place at its origin.
        first: Option<(RegionId, Position)>,
    },
}

/// What a region answers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AckCheckResponse {
    /// Those that are replicated.
    pub subscriptions: Vec<String>,
    pub claims: Vec<HexBytes>,
    /// Where the next page of claims starts, if there is one.
    pub next_page: Option<Position>,
    /// The regions that hear of acknowledgements at once.
    pub told: BTreeSet<RegionName>,
    pub lacks: Option<MissingAcks>,
}

/// A question for the region at this place of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckCheckQuery {
    pub region: usize,
    pub request: AckCheckRequest,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckMismatch {
    /// These are acknowledged in the other region, and not here.
    Entries { count: u64, first: Option<(RegionId, Position)> },
    /// The regions follow different seeks.
    Seek,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckDifference {
    pub subscription: String,
    pub region: RegionName,
    pub other: RegionName,
    pub mismatch: AckMismatch,
}

/// What came of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AckCheckResult {
    /// Subscriptions that were compared.
    pub subscriptions: u64,
    /// Entries whose acknowledgement a region has not heard of yet.
    pub in_flight: BTreeMap<RegionName, u64>,
    /// Subscriptions that a region does not have, or does not replicate.
    pub missing_subscriptions: BTreeSet<(String, RegionName)>,
    /// The first one; the rest was not looked at.
    pub difference: Option<AckDifference>,
}

/// Something that one region claims and another one judges.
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

/// The machine.
#[derive(Debug)]
pub struct AckCheck {
    regions: Vec<RegionName>,
    stage: Stage,
    responded: BTreeSet<usize>,
    /// The next page of each region that has more claims.
    pages: BTreeMap<usize, Position>,
    /// Names that were not looked at yet; the last is the next.
    names: Vec<String>,
    name: String,
    comparisons: Vec<Comparison>,
    /// Cases that go into the next round.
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

    /// How long to wait before the next questions, milliseconds.
    pub fn delay_ms(&self) -> u64 {
        let is_again = matches!(self.stage, Stage::Comparing) && self.round > 0 && self.responded.is_empty();
        if is_again { RETRY_DELAY_MS << (self.round - 1) } else { 0 }
    }

    /// What to ask now (A1). Nothing is left to ask once there is a verdict.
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

    /// Takes an answer; `None` when the region has no such topic.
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

    /// Everything that was asked is answered.
    fn advance(&mut self) {
        self.responded.clear();
        match self.stage {
            Stage::Listing => {
                self.names.sort_unstable_by(|a, b| b.cmp(a));
                self.names.dedup();
                return self.next_subscription();
            }
            Stage::Fetching => (self.stage, self.round) = (Stage::Comparing, 0),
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
            Some(name) => (self.name, self.stage) = (name, Stage::Fetching),
            None => self.is_done = true,
        }
    }

    /// What is lacking still will not come by itself (A3).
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
            let (subscription, region, other) = (self.name.clone(), region.clone(), other.clone());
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

    /// Compares them; `meanwhile` happens in every rest.
    fn check(
        mut regions: [Option<Region>; 2],
        mut meanwhile: impl FnMut(&mut [Option<Region>; 2]),
    ) -> (AckCheckResult, u64) {
        let (mut check, mut waited) = (AckCheck::new(names()), 0);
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
