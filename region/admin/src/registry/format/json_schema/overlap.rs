//! Whether two regular expressions match a common name, by a search of the product of their DFAs.

use regex_automata::dfa::dense::{Builder, Config, DFA};
use regex_automata::dfa::{Automaton, StartKind};
use regex_automata::nfa::thompson;
use regex_automata::util::{start, syntax};
use regex_automata::{Anchored, MatchKind};
use schemas::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// The size of each automaton, and of the memory for building it.
const AUTOMATON_BYTES_MAX: usize = 64 << 10;
/// The cost of building the largest automaton.
const BUILD_WORK: usize = 1 << 20;
/// The cost of visiting one pair of states.
const STATE_WORK: usize = 1024;

type Dfa = DFA<Vec<u32>>;

/// The patterns that were compiled so far.
#[derive(Default)]
pub(super) struct Patterns<'a>(BTreeMap<&'a str, Option<Dfa>>);

impl<'a> Patterns<'a> {
    /// False also if a pattern cannot be compiled, or the budget is spent.
    pub(super) fn overlap(&mut self, first: &'a str, second: &'a str, budget: &mut Budget) -> bool {
        for pattern in [first, second] {
            self.0.entry(pattern).or_insert_with(|| compile(pattern, budget));
        }
        let (Some(first), Some(second)) = (&self.0[first], &self.0[second]) else { return false };
        let start = |dfa: &Dfa| dfa.start_state(&start::Config::new().anchored(Anchored::Yes)).ok();
        let accepts = |dfa: &Dfa, state| dfa.is_match_state(dfa.next_eoi_state(state));
        let mut pending = Vec::from_iter(start(first).zip(start(second)));
        let mut seen = BTreeSet::new();
        while let Some((left, right)) = pending.pop().filter(|_| !budget.is_spent()) {
            if accepts(first, left) && accepts(second, right) {
                return true;
            }
            budget.spend(STATE_WORK);
            let next = (0..=u8::MAX).map(|byte| (first.next_state(left, byte), second.next_state(right, byte)));
            for pair in next {
                let is_new = seen.insert(pair);
                if is_new {
                    pending.push(pair);
                }
            }
        }
        false
    }
}

/// A DFA that accepts the names in which the pattern matches anywhere.
fn compile(pattern: &str, budget: &mut Budget) -> Option<Dfa> {
    budget.spend(BUILD_WORK);
    if budget.is_spent() || pattern.len() > AUTOMATON_BYTES_MAX {
        return None;
    }
    let limit = Some(AUTOMATON_BYTES_MAX);
    let config = Config::new().match_kind(MatchKind::All).start_kind(StartKind::Anchored).accelerate(false);
    Builder::new()
        .configure(config.dfa_size_limit(limit).determinize_size_limit(limit))
        .syntax(syntax::Config::new().unicode(false).utf8(false))
        .thompson(thompson::Config::new().utf8(false).nfa_size_limit(limit))
        .build(&format!("(?s:.*)(?:{pattern})(?s:.*)"))
        .ok()
}
