//! Runs the searches for lost data: those of operators, and one check at a time of the topics whose reads fail (ADR 0063).
//!
//! **Invariants**
//! - I1  a topic reopens after a loss was recorded, so that its chain skips it.
//! - I2  every recorded loss is logged.
//!
//! **Tests**  `topic_tests/lost_data.rs`.

use super::Topics;
use super::suspects::Suspects;
use api::admin_command::{AdminReply, FailureKind};
use api::io::{AdminId, BrokerEffect};
use api::log_command::{RunState, SalvageOp, SalvageStatus};
use base::{Effects, Loss, Mono, OwnerId, Position, TopicName, earliest};
use context::BrokerContext;
use managed::{ManagedEffect, Salvage, SalvageInput, SalvageScope};
use std::collections::{BTreeMap, VecDeque};
use topic::TopicEnv;
use topic::call::reply::{fail, reply};
use topic::log::losses::salvage_options;

/// Searches of operators at once.
const RUNNING_MAX: usize = 8;
/// Results that are kept for their operators.
const FINISHED_MAX: usize = 64;

struct Run {
    topic: TopicName,
    scope: SalvageScope,
    salvage: Salvage,
}

impl Run {
    fn is_check(&self) -> bool {
        matches!(self.scope, SalvageScope::Check(_))
    }

    fn status(&self) -> SalvageStatus {
        let state = match self.salvage.outcome() {
            None => RunState::Running,
            Some(Ok(())) => RunState::Done,
            Some(Err(error)) => RunState::Failed { reason: error.to_string() },
        };
        let (finished_ledgers, ledgers) = self.salvage.progress();
        let losses = self.salvage.losses().to_vec();
        SalvageStatus { state, finished_ledgers, ledgers, losses, earlier: self.salvage.earlier_losses().to_vec() }
    }
}

#[derive(Default)]
pub(crate) struct Salvages {
    running: BTreeMap<OwnerId, Run>,
    /// Oldest first.
    finished: VecDeque<(TopicName, SalvageStatus)>,
    suspects: Suspects,
    pub(crate) recorded_total: u64,
}

impl Salvages {
    pub(crate) fn owns(&self, slot: OwnerId) -> bool {
        self.running.contains_key(&slot)
    }

    pub(super) fn suspect(&mut self, now: Mono, name: &TopicName, position: Position) {
        self.suspects.add(now, name, position);
    }

    /// Each with its first loss.
    pub(crate) fn damaged(&self, core: &BrokerContext) -> impl Iterator<Item = (&TopicName, Loss)> {
        self.suspects.damaged().filter(|(name, _)| core.directory.has_topic(name))
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let check = self.suspects.next_due().filter(|_| !self.running.values().any(Run::is_check));
        self.running.values().fold(check, |due, run| earliest(due, run.salvage.next_deadline()))
    }

    fn of_operators(&self) -> impl Iterator<Item = &Run> {
        self.running.values().filter(|run| !run.is_check())
    }

    fn status(&self, name: &TopicName) -> SalvageStatus {
        let running = self.of_operators().find(|run| run.topic == *name).map(Run::status);
        let finished = || self.finished.iter().rfind(|(topic, _)| topic == name).map(|(_, status)| status.clone());
        running.or_else(finished).unwrap_or(SalvageStatus {
            state: RunState::NotRun,
            finished_ledgers: 0,
            ledgers: 0,
            losses: Vec::new(),
            earlier: Vec::new(),
        })
    }

    /// Updates the list of damaged topics with the result of a run that has recorded nothing.
    fn judge(&mut self, run: &Run, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let name = &run.topic;
        match (run.salvage.losses().first(), run.salvage.outcome()) {
            (Some(loss), _) => {
                if self.suspects.record_damaged(now, name, *loss) {
                    env.out.alarm(format!(
                        "topic {name} is damaged, and lacks {loss}: restore the data, or give it up with \
                         `meridian admin topics recover {name}`"
                    ));
                }
            }
            (None, Some(Ok(()))) if run.is_check() => self.suspects.record_cleared(now, name),
            (None, Some(Ok(()))) if self.suspects.loss_of(name).is_some_and(|loss| run.scope.includes(loss.ledger)) => {
                self.suspects.remove(name);
            }
            (None, _) if run.is_check() => self.suspects.record_failed(now, name),
            (None, _) => (),
        }
    }
}

impl Topics {
    /// Handles an operator's request for a topic that this node owns.
    pub(super) fn admin_salvage(&mut self, id: AdminId, name: &TopicName, op: SalvageOp, env: &mut TopicEnv<'_>) {
        let scope = match op {
            SalvageOp::Report(ledgers) => SalvageScope::Report(ledgers),
            SalvageOp::Accept(ledgers) => SalvageScope::Accept(ledgers),
            SalvageOp::Status => return reply(env.out, id, AdminReply::Salvage(Box::new(self.salvages.status(name)))),
        };
        if self.salvages.of_operators().any(|run| run.topic == *name) {
            let reason = format!("topic {name} is being searched for lost data; wait until that has ended");
            return fail(env.out, id, FailureKind::AlreadyExists, reason);
        }
        if self.salvages.of_operators().count() >= RUNNING_MAX {
            let reason = format!("{RUNNING_MAX} topics are being searched for lost data; wait until one has ended");
            return fail(env.out, id, FailureKind::TooMany, reason);
        }
        if self.start_salvage(name, scope, env) {
            reply(env.out, id, AdminReply::Done);
        } else {
            fail(env.out, id, FailureKind::Unavailable, format!("topic {name} has moved to another owner; try again"));
        }
    }

    /// False if another node owns the topic.
    fn start_salvage(&mut self, name: &TopicName, scope: SalvageScope, env: &mut TopicEnv<'_>) -> bool {
        let Some(options) = salvage_options(name, scope.clone(), env) else { return false };
        let slot = self.new_slot();
        let mut fx = Effects::new();
        let salvage = Salvage::start(slot, options, env.now, &mut fx);
        self.salvages.running.insert(slot, Run { topic: name.clone(), scope, salvage });
        forward(fx, env);
        true
    }

    pub(crate) fn handle_salvage(&mut self, slot: OwnerId, input: &SalvageInput, env: &mut TopicEnv<'_>) {
        let Some(run) = self.salvages.running.get_mut(&slot) else { return };
        let known = run.salvage.losses().len();
        let mut fx = Effects::new();
        run.salvage.handle(env.now, input, &mut fx);
        forward(fx, env);
        for loss in run.salvage.losses()[known..].iter().filter(|loss| loss.recorded_ms.is_some()) {
            self.salvages.recorded_total += 1;
            env.out.alarm(format!("topic {} gives up {loss}", run.topic)); // I2
        }
        if run.salvage.outcome().is_some()
            && let Some(run) = self.salvages.running.remove(&slot)
        {
            self.finish_salvage(run, env);
        }
    }

    fn finish_salvage(&mut self, run: Run, env: &mut TopicEnv<'_>) {
        if run.salvage.losses().iter().any(|loss| loss.recorded_ms.is_some()) {
            self.salvages.suspects.remove(&run.topic);
            self.drop_summary(env.now.mono, &run.topic, env.core);
            if let Some(slot) = self.slot_of(&run.topic) {
                self.with(slot, env, |topic, env| {
                    topic.abort("the topic reopens without its lost data".to_owned(), env)
                }); // I1
            }
        } else {
            self.salvages.judge(&run, env);
        }
        if !run.is_check() {
            let finished = &mut self.salvages.finished;
            finished.drain(..finished.len().saturating_sub(FINISHED_MAX - 1));
            let status = run.status();
            finished.push_back((run.topic, status));
        }
    }

    pub(super) fn on_salvage_deadline(&mut self, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let is_due = |run: &Run| run.salvage.next_deadline().is_some_and(|due| due <= now);
        let due: Vec<OwnerId> =
            self.salvages.running.iter().filter(|(_, run)| is_due(run)).map(|(slot, _)| *slot).collect();
        for slot in due {
            self.handle_salvage(slot, &SalvageInput::Deadline, env);
        }
        if !self.salvages.running.values().any(Run::is_check)
            && let Some((name, position)) = self.salvages.suspects.take_due(now)
            && !(env.core.is_format_20_enabled() && self.start_salvage(&name, SalvageScope::Check(position), env))
        {
            self.salvages.suspects.remove(&name);
        }
    }
}

fn forward(mut fx: Effects<ManagedEffect>, env: &mut TopicEnv<'_>) {
    for effect in fx.take() {
        match effect {
            ManagedEffect::Bookie { to, request } => env.out.effect(BrokerEffect::Bookie { to, request }),
            ManagedEffect::Meta { id, request } => env.out.effect(BrokerEffect::Meta { id, request }),
            ManagedEffect::Offload { id, request } => env.out.effect(BrokerEffect::Offload { id, request }),
            ManagedEffect::NeedLedgerId { .. } | ManagedEffect::Event(_) | ManagedEffect::Log(_) => {
                unreachable!("a salvage only sends requests")
            }
        }
    }
}
