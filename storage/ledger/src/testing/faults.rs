//! Fault injection and healing.

use super::plan::Fault;
use super::{Bookies, Violation, World};
use base::NodeId;

impl<B: Bookies> World<B> {
    pub(super) fn apply(&mut self, fault: Fault) -> Result<(), Violation> {
        match fault {
            Fault::Crash(node) => {
                self.frozen_bookies.remove(&node);
                return self.with_bookies(|bookies, cx| {
                    bookies.crash(node, cx);
                    Ok(())
                });
            }
            Fault::Restart { node, wiped } => {
                if wiped {
                    self.bookies.wipe(node);
                }
                return self.with_bookies(|bookies, cx| bookies.start(node, cx));
            }
            Fault::Cut { client, node } => drop(self.cuts.insert((client, node))),
            Fault::Reconnect { client, node } => drop(self.cuts.remove(&(client, node))),
            Fault::Freeze => drop(self.frozen.get_or_insert_default()),
            Fault::Thaw => return self.thaw(),
            Fault::FreezeBookie(node) => drop(self.frozen_bookies.entry(node).or_default()),
            Fault::ThawBookie(node) => return self.thaw_bookie(node),
            Fault::ReadOnly(node) => return self.set_read_only(node, true),
            Fault::Writable(node) => return self.set_read_only(node, false),
            Fault::Announce => return self.announce(),
            Fault::KillRepair { client } => self.kill_repair(client),
        }
        Ok(())
    }

    fn set_read_only(&mut self, node: NodeId, read_only: bool) -> Result<(), Violation> {
        self.with_bookies(|bookies, cx| bookies.set_read_only(node, read_only, cx))
    }

    fn thaw_bookie(&mut self, node: NodeId) -> Result<(), Violation> {
        self.frozen_bookies.remove(&node).into_iter().flatten().try_for_each(|event| self.dispatch(event))
    }

    fn announce(&mut self) -> Result<(), Violation> {
        let up = self.plan.nodes().filter(|node| self.bookies.is_up(*node)).collect();
        if self.frozen.is_some() {
            return Ok(());
        }
        self.with_writer(|writer, now, fx| writer.set_available(now, up, fx))
    }

    fn thaw(&mut self) -> Result<(), Violation> {
        for event in self.frozen.take().unwrap_or_default() {
            self.dispatch(event)?;
        }
        Ok(())
    }

    pub(super) fn heal(&mut self) -> Result<(), Violation> {
        self.healed = true;
        self.cuts.clear();
        for node in self.plan.nodes().filter(|node| !self.lost.contains(node)).collect::<Vec<_>>() {
            self.set_read_only(node, false)?;
            self.with_bookies(|bookies, cx| bookies.start(node, cx))?;
            self.thaw_bookie(node)?;
        }
        self.thaw()?;
        self.announce()
    }
}
