//! The node's timers: one table, from which both the next deadline and the work at that deadline follow.
//!
//! To add a component with a deadline, add a variant to [`Timer`]. The compiler then asks for its deadline and its action.

use super::{Node, Output, gateways, journals};
use base::{Mono, Now, timer_table};
use offloader::Journals;

timer_table! {
    /// The timers of a node. Those that are due together fire in this order.
    enum Timer {
        Broker,
        Bookie,
        Admin,
        ZoneReader,
        Relay,
        Uploader,
        Collector,
        OrphanSearch,
        Journals,
        Controller,
        /// This node's load report, and on the leader the moves of bundles.
        Balancer,
        /// The report of this node's usage of shared quotas.
        UsageReport,
        Gateway,
        /// Metadata writes that have waited too long for their tenant's turn.
        WriteLimiter,
        /// The same for bookie reads.
        ReadLimiter,
        Auditor,
        /// The review of what this node lacks.
        Faults,
        /// An admin command of another shard stops waiting for this shard's view of the metadata.
        ShardCommands,
    }
}

impl Node {
    /// When to call [`Node::on_deadline`]. Any input can change it.
    pub fn next_deadline(&self) -> Option<Mono> {
        Timer::earliest(|timer| self.deadline_of(timer))
    }

    /// Fires the timers that are due, and routes their effects.
    pub fn on_deadline(&mut self, now: Now, out: &mut Vec<Output>) {
        let first_output = out.len();
        // A timer can make a later one due, so each deadline is read just before its turn.
        for &timer in Timer::ALL {
            if self.deadline_of(timer).is_some_and(|at| at <= now.mono) {
                self.fire(timer, now, out);
            }
        }
        self.finish_step(now, first_output, out);
    }

    #[inline(always)]
    fn deadline_of(&self, timer: Timer) -> Option<Mono> {
        match timer {
            Timer::Broker => self.broker.next_deadline(),
            Timer::Bookie => self.bookie.next_deadline(),
            Timer::Admin => self.admin.next_deadline(),
            Timer::ZoneReader => self.zone_reader.next_deadline(),
            Timer::Relay => self.relay.next_deadline(),
            Timer::Uploader => self.uploader.next_deadline(),
            Timer::Collector => self.collector.next_deadline(),
            Timer::OrphanSearch => self.orphans.next_deadline(),
            Timer::Journals => self.journals.as_ref().and_then(Journals::next_deadline),
            Timer::Controller => self.controller.next_deadline(),
            Timer::Balancer => self.balancer.next_deadline(),
            Timer::UsageReport => self.broker.usage_report_due(),
            Timer::Gateway => self.gateway.next_deadline(),
            Timer::WriteLimiter => self.limiters.writes.next_deadline(),
            Timer::ReadLimiter => self.limiters.reads.next_deadline(),
            Timer::Auditor => self.auditor.next_deadline(),
            Timer::Faults => self.faults_deadline(),
            Timer::ShardCommands => self.shards.commands.next_deadline(),
        }
    }

    fn fire(&mut self, timer: Timer, now: Now, out: &mut Vec<Output>) {
        match timer {
            Timer::Broker => {
                self.broker.on_deadline(now);
                self.queue_broker_effects();
            }
            Timer::Bookie => self.with_bookie(|bookie, fx| bookie.on_deadline(now, fx)),
            Timer::Admin => self.with_admin(|admin, core, fx| admin.on_deadline(now, core, fx)),
            Timer::ZoneReader => self.with_zone_reader(|reader, core, fx| reader.on_deadline(now.mono, core, fx)),
            Timer::Relay => self.with_relay(|relay, _, fx| relay.on_deadline(now.mono, fx)),
            Timer::Uploader => self.with_uploader(|uploader, fx| uploader.on_deadline(now, fx)),
            Timer::Collector => self.collector.on_deadline(now),
            Timer::OrphanSearch => self.continue_orphan_search(now, out),
            Timer::Journals => journals::on_deadline(self, now),
            Timer::Controller => self.with_controller(|controller, view, fx| controller.on_deadline(now, view, fx)),
            Timer::Balancer => self.report_load_and_balance(now, out),
            Timer::UsageReport => self.report_usage(now),
            Timer::Gateway => gateways::on_deadline(self, now, out),
            Timer::WriteLimiter => self.send_overdue_writes(now, out),
            Timer::ReadLimiter => self.send_overdue_reads(now, out),
            Timer::Auditor => self.with_auditor(|auditor, view, fx| auditor.on_deadline(now, view, fx)),
            Timer::Faults => self.review_faults(now, out),
            // `finish_step` delivers these commands after every step.
            Timer::ShardCommands => (),
        }
    }
}
