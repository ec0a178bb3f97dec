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

use crate::hex::Opaque;
use base::{Position, RegionId, RegionName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// How often a claim is put, and how long the first rest is; each one after it is twice as long: 6.3 s in all.
const ROUNDS_MAX: u32 = 7;
const REST_MS: u64 = 100;

/// What a region is asked: for names of subscriptions, for claims of one, or about a claim.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AckedAsk {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subscription: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claim: Option<Opaque>,
    /// Asks for one page of the claims, from this position on. Older versions ignore it and return all claims.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub page: Option<Position>,
}

/// What of a claim is not acknowledged in a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Lack {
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
pub struct AckedAnswer {
    /// Those that are replicated.
    pub subscriptions: Vec<String>,
    pub claims: Vec<Opaque>,
    /// Where the next page of claims starts, if there is one.
    pub next_page: Option<Position>,
    /// The regions that hear of acknowledgements at once.
    pub told: BTreeSet<RegionName>,
    pub lacks: Option<Lack>,
}

/// A question for the region at this place of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckedQuestion {
    pub region: usize,
    pub ask: AckedAsk,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckedFault {
    /// These are acknowledged in the other region, and not here.
    Entries { count: u64, first: Option<(RegionId, Position)> },
    /// The regions follow different seeks.
    Seek,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckedDifference {
    pub subscription: String,
    pub region: RegionName,
    pub other: RegionName,
    pub fault: AckedFault,
}

/// What came of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AckedVerdict {
    /// Subscriptions that were compared.
    pub subscriptions: u64,
    /// Entries whose acknowledgement a region has not heard of yet.
    pub under_way: BTreeMap<RegionName, u64>,
    /// Subscriptions that a region does not have, or does not replicate.
    pub alone: BTreeSet<(String, RegionName)>,
    /// The first one; the rest was not looked at.
    pub difference: Option<AckedDifference>,
}

/// Something that one region claims and another one judges.
#[derive(Clone, Debug)]
struct Case {
    of: usize,
    judge: usize,
    claim: Opaque,
    is_told: bool,
    lack: Lack,
}

#[derive(Debug)]
enum Stage {
    Naming,
    Claiming,
    Judging,
}

/// The machine.
#[derive(Debug)]
pub struct AckedCheck {
    regions: Vec<RegionName>,
    stage: Stage,
    answered: BTreeSet<usize>,
    /// The next page of each region that has more claims.
    pages: BTreeMap<usize, Position>,
    /// Names that were not looked at yet; the last is the next.
    names: Vec<String>,
    name: String,
    cases: Vec<Case>,
    /// Cases that go into the next round.
    late: Vec<Case>,
    round: u32,
    found: AckedVerdict,
    is_done: bool,
}

impl AckedCheck {
    pub fn new(regions: Vec<RegionName>) -> Self {
        Self {
            regions,
            stage: Stage::Naming,
            answered: BTreeSet::new(),
            pages: BTreeMap::new(),
            names: Vec::new(),
            name: String::new(),
            cases: Vec::new(),
            late: Vec::new(),
            round: 0,
            found: AckedVerdict::default(),
            is_done: false,
        }
    }

    pub fn verdict(&self) -> Option<&AckedVerdict> {
        self.is_done.then_some(&self.found)
    }

    /// How long to wait before the next questions, milliseconds.
    pub fn rest_ms(&self) -> u64 {
        let is_again = matches!(self.stage, Stage::Judging) && self.round > 0 && self.answered.is_empty();
        if is_again { REST_MS << (self.round - 1) } else { 0 }
    }

    /// What to ask now (A1). Nothing is left to ask once there is a verdict.
    pub fn asks(&self) -> Vec<AckedQuestion> {
        if self.is_done {
            return Vec::new();
        }
        let subscription = match self.stage {
            Stage::Naming => None,
            Stage::Claiming | Stage::Judging => Some(self.name.clone()),
        };
        let question = |region, claim| {
            let page = self.pages.get(&region).copied().unwrap_or(Position::EARLIEST);
            let page = matches!(self.stage, Stage::Claiming).then_some(page);
            AckedQuestion { region, ask: AckedAsk { subscription: subscription.clone(), claim, page } }
        };
        if !matches!(self.stage, Stage::Judging) {
            let waiting = (0..self.regions.len()).filter(|region| !self.answered.contains(region));
            return waiting.map(|region| question(region, None)).collect();
        }
        let next = |judge| self.cases.iter().find(|case| case.judge == judge);
        let next = (0..self.regions.len()).filter_map(next);
        next.map(|case| question(case.judge, Some(case.claim.clone()))).collect()
    }

    /// Takes an answer; `None` when the region has no such topic.
    pub fn take(&mut self, region: usize, answer: Option<AckedAnswer>) {
        let answer = answer.unwrap_or_default();
        self.answered.insert(region);
        match self.stage {
            Stage::Naming => self.names.extend(answer.subscriptions),
            Stage::Claiming => self.take_claims(region, &answer),
            Stage::Judging => {
                if let Some(at) = self.cases.iter().position(|case| case.judge == region) {
                    let mut case = self.cases.remove(at);
                    case.lack = answer.lacks.unwrap_or(Lack::Subscription);
                    if case.lack != Lack::Nothing {
                        self.late.push(case);
                    }
                }
            }
        }
        if self.asks().is_empty() {
            self.go_on();
        }
    }

    fn take_claims(&mut self, of: usize, answer: &AckedAnswer) {
        self.pages.remove(&of);
        if let Some(next) = answer.next_page {
            self.pages.insert(of, next);
            self.answered.remove(&of);
        }
        for judge in (0..self.regions.len()).filter(|judge| *judge != of) {
            let is_told = self.regions.get(judge).is_some_and(|name| answer.told.contains(name));
            let case = |claim: &Opaque| Case { of, judge, claim: claim.clone(), is_told, lack: Lack::Nothing };
            self.cases.extend(answer.claims.iter().map(case));
        }
    }

    /// Everything that was asked is answered.
    fn go_on(&mut self) {
        self.answered.clear();
        match self.stage {
            Stage::Naming => {
                self.names.sort_unstable_by(|a, b| b.cmp(a));
                self.names.dedup();
                return self.next_name();
            }
            Stage::Claiming => (self.stage, self.round) = (Stage::Judging, 0),
            Stage::Judging => self.round += 1,
        }
        if !self.late.is_empty() && self.round < ROUNDS_MAX {
            self.cases = std::mem::take(&mut self.late);
        }
        if self.cases.is_empty() {
            self.judge();
            self.next_name();
        }
    }

    fn next_name(&mut self) {
        match self.names.pop().filter(|_| self.found.difference.is_none()) {
            Some(name) => (self.name, self.stage) = (name, Stage::Claiming),
            None => self.is_done = true,
        }
    }

    /// What is lacking still will not come by itself (A3).
    fn judge(&mut self) {
        self.found.subscriptions += 1;
        for case in std::mem::take(&mut self.late) {
            let (Some(region), Some(other)) = (self.regions.get(case.judge), self.regions.get(case.of)) else {
                continue;
            };
            let fault = match case.lack {
                Lack::Nothing => continue,
                Lack::Subscription => {
                    self.found.alone.insert((self.name.clone(), region.clone()));
                    continue;
                }
                Lack::Entries { count, .. } if !case.is_told => {
                    *self.found.under_way.entry(region.clone()).or_default() += count; // A2
                    continue;
                }
                Lack::Seek if !case.is_told => {
                    *self.found.under_way.entry(region.clone()).or_default() += 1;
                    continue;
                }
                Lack::Entries { count, first } => AckedFault::Entries { count, first },
                Lack::Seek => AckedFault::Seek,
            };
            let (subscription, region, other) = (self.name.clone(), region.clone(), other.clone());
            self.found.difference.get_or_insert(AckedDifference { subscription, region, other, fault });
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
        told: bool,
    }

    fn names() -> Vec<RegionName> {
        ["east", "west"].map(|name| RegionName::parse(name).unwrap()).into()
    }

    /// Compares them; `meanwhile` happens in every rest.
    fn check(
        mut regions: [Option<Region>; 2],
        mut meanwhile: impl FnMut(&mut [Option<Region>; 2]),
    ) -> (AckedVerdict, u64) {
        let (mut check, mut rested) = (AckedCheck::new(names()), 0);
        while check.verdict().is_none() {
            if check.rest_ms() > 0 {
                rested += check.rest_ms();
                meanwhile(&mut regions);
            }
            for AckedQuestion { region, ask } in check.asks() {
                let answer = regions[region].as_ref().map(|region| answer(region, &ask));
                check.take(region, answer);
            }
        }
        (check.verdict().unwrap().clone(), rested)
    }

    fn answer(region: &Region, ask: &AckedAsk) -> AckedAnswer {
        let mut answer = AckedAnswer::default();
        match (&ask.subscription, &ask.claim) {
            (None, _) => answer.subscriptions = vec!["s".to_owned()],
            (Some(_), None) => {
                let from = u8::try_from(ask.page.unwrap().entry.0).unwrap_or(0);
                let mut rest = region.acked.range(from..).copied();
                answer.claims = vec![Opaque(rest.by_ref().take(10).collect())];
                answer.next_page = rest.next().map(|entry| Position::new(LedgerId(7), i64::from(entry)));
                answer.told = names().into_iter().filter(|_| region.told).collect();
            }
            (Some(_), Some(claim)) => {
                let lacking: Vec<u8> = claim.0.iter().filter(|entry| !region.acked.contains(entry)).copied().collect();
                let first = lacking.first().map(|entry| (RegionId(1), Position::new(LedgerId(7), i64::from(*entry))));
                let lack = Lack::Entries { count: lacking.len() as u64, first };
                answer.lacks = Some(if first.is_none() { Lack::Nothing } else { lack });
            }
        }
        answer
    }

    fn region(acked: &[u8], told: bool) -> Option<Region> {
        Some(Region { acked: acked.iter().copied().collect(), told })
    }

    #[test]
    fn a_difference_in_the_last_page_of_claims_is_found() {
        let all: Vec<u8> = (0..25).collect();
        let (verdict, _) = check([region(&all, true), region(&all[..24], true)], |_| ());
        let first = Some((RegionId(1), Position::new(LedgerId(7), 24)));
        assert_eq!(verdict.difference.unwrap().fault, AckedFault::Entries { count: 1, first });
    }

    #[test]
    fn equal_sets_are_found_equal_without_a_rest() {
        let (verdict, rested) = check([region(&[1, 2], true), region(&[1, 2], true)], |_| ());
        assert_eq!((verdict, rested), (AckedVerdict { subscriptions: 1, ..AckedVerdict::default() }, 0));
    }

    #[test]
    fn what_is_told_while_they_are_compared_is_no_difference_however_much_is_new_then() {
        let mut entry = 3;
        let (verdict, rested) = check([region(&[1, 2, 3], true), region(&[1], true)], |regions| {
            let [Some(east), Some(west)] = regions else { return };
            west.acked.extend(&east.acked);
            entry += 1;
            east.acked.insert(entry);
        });
        assert_eq!((verdict.difference, rested), (None, REST_MS));
    }

    #[test]
    fn what_one_region_never_hears_of_is_a_difference_unless_no_link_leads_there() {
        let (verdict, _) = check([region(&[1, 2, 3], true), region(&[1], true)], |_| ());
        let found = verdict.difference.unwrap();
        assert_eq!((found.region.as_str(), found.other.as_str(), found.subscription.as_str()), ("west", "east", "s"));
        let first = Some((RegionId(1), Position::new(LedgerId(7), 2)));
        assert_eq!(found.fault, AckedFault::Entries { count: 2, first });
        let (verdict, _) = check([region(&[1, 2, 3], false), region(&[1], true)], |_| ());
        assert_eq!((verdict.difference, verdict.under_way.values().sum::<u64>()), (None, 2));
    }

    #[test]
    fn a_region_without_the_subscription_is_named_and_makes_no_difference() {
        let (verdict, _) = check([region(&[1], true), None], |_| ());
        assert_eq!((verdict.difference, verdict.alone.len()), (None, 1));
    }
}
