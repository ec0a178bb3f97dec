//! The guarantees of AMQP queues (`docs/reference/amqp-queues.md`).
//!
//! Replication is asynchronous, so a failover may undo acknowledgements, purges and declarations. It may lose no confirmed
//! message, because every region returns.

#[cfg(test)]
mod tests;

use crate::check::{PER_CHECK_MAX, Violation, ViolationKind};
use crate::history::apps::AppHistory;
use crate::history::apps::amqp::{AmqpHistory, Delivery, Outcome, Settlement};
use crate::history::operations::Operations;
use std::collections::BTreeMap;

pub(super) fn check(history: &AppHistory, operations: &Operations, found: &mut Vec<Violation>) {
    let checker = Checker::new(&history.amqp, operations);
    let results = [
        (ViolationKind::Lost, if history.is_finished { checker.lost_messages() } else { Vec::new() }),
        (ViolationKind::Lost, checker.wrong_returns()),
        (ViolationKind::Lost, checker.lost_definitions()),
        (ViolationKind::Phantom, checker.misrouted_deliveries()),
        (ViolationKind::Phantom, checker.deliveries_after_removal()),
        (ViolationKind::Isolation, checker.uncommitted_deliveries()),
        (ViolationKind::Duplicate, checker.wrong_repetitions()),
        (ViolationKind::DeliveryOrder, checker.reordered_deliveries()),
        (ViolationKind::Permits, checker.deliveries_without_credit()),
    ];
    for (kind, texts) in results {
        found.extend(texts.into_iter().take(PER_CHECK_MAX).map(|text| Violation::new(kind, text)));
    }
}

/// The messages that consumers must still get.
pub(crate) fn unconsumed_amqp_messages(history: &AmqpHistory, operations: &Operations) -> Vec<String> {
    Checker::new(history, operations).lost_messages()
}

struct Checker<'a> {
    history: &'a AmqpHistory,
    operations: &'a Operations,
    /// By queue and message.
    deliveries: BTreeMap<(&'a str, usize), Vec<&'a Delivery>>,
}

impl<'a> Checker<'a> {
    fn new(history: &'a AmqpHistory, operations: &'a Operations) -> Self {
        let mut deliveries = BTreeMap::<_, Vec<_>>::new();
        for delivery in &history.deliveries {
            let queue = history.consumers[delivery.consumer].queue.as_str();
            deliveries.entry((queue, delivery.message)).or_default().push(delivery);
        }
        Self { history, operations, deliveries }
    }

    fn queue_of(&self, delivery: &Delivery) -> &'a str {
        &self.history.consumers[delivery.consumer].queue
    }

    fn describe(&self, delivery: &Delivery) -> String {
        let Delivery { consumer, message, step, .. } = delivery;
        format!("consumer {consumer} of {} got message {message} at step {step}", self.queue_of(delivery))
    }

    fn report(&self, problem: &str, mut is_wrong: impl FnMut(&Delivery) -> bool) -> Vec<String> {
        let wrong = self.history.deliveries.iter().filter(|delivery| is_wrong(delivery));
        wrong.map(|delivery| format!("{} {problem}", self.describe(delivery))).collect()
    }

    fn was_settled(&self, queue: &str, message: usize, settlement: Settlement) -> bool {
        self.deliveries
            .get(&(queue, message))
            .is_some_and(|all| all.iter().any(|one| one.settlement == Some(settlement)))
    }

    /// The dead-letter queue, if there was a reason to move the message there.
    fn dead_letter_target(&self, queue: &str, message: usize) -> Option<&'a str> {
        let rules = &self.history.queues[queue];
        let has_reason = rules.has_limit || self.was_settled(queue, message, Settlement::DeadLetter);
        rules.dead_letter_queue.as_deref().filter(|_| has_reason)
    }

    /// A crash may duplicate dead letters and delayed messages, and they have no order.
    fn was_forwarded(&self, delivery: &Delivery) -> bool {
        let message = &self.history.messages[delivery.message];
        message.is_delayed || !message.queues.iter().any(|queue| queue == self.queue_of(delivery))
    }

    fn follows_failover(&self, delivery: &Delivery) -> bool {
        self.operations.failover_between(self.history.messages[delivery.message].step, delivery.step)
    }

    fn is_consumed(&self, queue: &str, message: usize) -> bool {
        self.was_settled(queue, message, Settlement::Ack)
            || self.dead_letter_target(queue, message).is_some_and(|target| self.is_consumed(target, message))
            || self.history.removals.iter().any(|removal| removal.queue == queue && message < removal.next_message)
    }

    /// A confirmed message stays in each of its queues, or their dead-letter queues, until a client removes it.
    fn lost_messages(&self) -> Vec<String> {
        let mut lost = Vec::new();
        for (number, message) in self.history.messages.iter().enumerate() {
            let queues = message.queues.iter().filter(|_| message.outcome == Outcome::Confirmed);
            for queue in queues.filter(|queue| !self.is_consumed(queue, number)) {
                let last = self.deliveries.get(&(queue.as_str(), number)).and_then(|all| all.last());
                lost.push(format!(
                    "confirmed message {number} of step {} is missing from {queue}; last delivery: {last:?}",
                    message.step
                ));
            }
        }
        lost
    }

    /// Every publish is mandatory, so it is returned exactly if it has no route. A delayed message counts as routed.
    fn wrong_returns(&self) -> Vec<String> {
        let wrong = self.history.messages.iter().enumerate().filter(|(_, message)| {
            let is_routed = message.is_delayed || !message.queues.is_empty();
            message.outcome == if is_routed { Outcome::Returned } else { Outcome::Confirmed }
        });
        wrong
            .map(|(number, message)| format!("the outcome of message {number} contradicts the bindings: {message:?}"))
            .collect()
    }

    fn lost_definitions(&self) -> Vec<String> {
        let missing = self.history.lookups.iter().filter(|lookup| !lookup.is_found);
        let lost = missing.filter(|lookup| !self.operations.failover_between(lookup.declared_step, lookup.step));
        lost.map(|lookup| format!("the durable exchange {} was not found at step {}", lookup.exchange, lookup.step))
            .collect()
    }

    fn misrouted_deliveries(&self) -> Vec<String> {
        self.report("without a binding or a reason for a dead letter", |delivery| {
            let queue = self.queue_of(delivery);
            let routed = &self.history.messages[delivery.message].queues;
            !routed.iter().any(|own| own == queue || self.dead_letter_target(own, delivery.message) == Some(queue))
        })
    }

    fn deliveries_after_removal(&self) -> Vec<String> {
        self.report("after a purge or a deletion", |delivery| {
            let consumer = &self.history.consumers[delivery.consumer];
            let is_removed = self.history.removals.iter().any(|removal| {
                removal.queue == consumer.queue
                    && delivery.message < removal.next_message
                    && removal.response_step.is_some_and(|step| step <= consumer.step)
            });
            is_removed
                && self.history.messages[delivery.message].outcome == Outcome::Confirmed
                && !self.follows_failover(delivery)
        })
    }

    fn uncommitted_deliveries(&self) -> Vec<String> {
        self.report("without a commit", |delivery| {
            self.history.messages[delivery.message].outcome == Outcome::Uncommitted
        })
    }

    fn wrong_repetitions(&self) -> Vec<String> {
        let mut wrong = Vec::new();
        for all in self.deliveries.values() {
            for (index, later) in all.iter().enumerate() {
                wrong.extend(all[..index].iter().find_map(|earlier| {
                    let problem = self.repetition_problem(earlier, later)?;
                    Some(format!("{} {problem}; before: {earlier:?}", self.describe(later)))
                }));
            }
        }
        wrong
    }

    fn repetition_problem(&self, earlier: &Delivery, later: &Delivery) -> Option<&'static str> {
        let first = &self.history.consumers[earlier.consumer];
        let second = &self.history.consumers[later.consumer];
        let is_independent = self.history.queues[&first.queue].is_in_all_regions && first.region != second.region;
        if is_independent || self.was_forwarded(later) || self.follows_failover(later) {
            return None;
        }
        // Two consumers may read their deliveries in another order than the server has sent them.
        let follows = |step| if earlier.consumer == later.consumer { step <= later.step } else { step <= second.step };
        if earlier.settlement == Some(Settlement::Ack) && earlier.durable_step.is_some_and(follows) {
            return Some("after its acknowledgement was durable");
        }
        let needs_flag = !earlier.is_redelivered || follows(earlier.step);
        (needs_flag && !later.is_redelivered).then_some("again without the redelivered flag")
    }

    /// Each consumer gets the first deliveries of one publisher's messages in order. One from before a failover may be late.
    fn reordered_deliveries(&self) -> Vec<String> {
        let mut previous = BTreeMap::new();
        self.report("after a later message of its publisher", |delivery| {
            let has_priorities = self.history.queues[self.queue_of(delivery)].has_priorities;
            if delivery.is_redelivered || has_priorities || self.was_forwarded(delivery) {
                return false;
            }
            let publisher = self.history.messages[delivery.message].publisher;
            let later = previous.insert((delivery.consumer, publisher), delivery.message);
            let step = |message: usize| self.history.messages[message].step;
            later.is_some_and(|later| {
                later > delivery.message && !self.operations.failover_between(step(delivery.message), step(later))
            })
        })
    }

    fn deliveries_without_credit(&self) -> Vec<String> {
        self.report("beyond its prefetch count or credit", |delivery| delivery.credit == Some(0))
    }
}
