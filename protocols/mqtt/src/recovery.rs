//! Loads the stored state in slices, and removes the rows that a crash has left without an owner.

use crate::checkpoints::{self, Checkpoint};
use crate::limits::Budget;
use crate::loans::Borrowed;
use crate::namespace::Namespace;
use crate::pages::{Run, page_of};
use crate::queues::{Entry, LoanId, Queues};
use crate::receipts::Origin;
use crate::retained::{Cursor, Retained};
use crate::rows::{self, Table};
use crate::sessions::Record;
use crate::subscriptions::Subscription;
use crate::window::Flight;
use crate::{lending, paging, split, subscribe, topic};
use service::Env;
use std::sync::Arc;

pub(crate) struct Recovery {
    tables: &'static [Table],
    from: Vec<u8>,
    /// The positions and receipts refer to this region's log.
    is_local: bool,
    /// Of the checkpoint.
    next_id: u64,
}

impl Recovery {
    pub(crate) fn start(ns: &mut Namespace, env: &mut dyn Env) -> Self {
        ns.retained = Retained::new(env.random());
        let mut is_local = false;
        if let Some(Ok((checkpoint, rest))) = env.get(checkpoints::KEY).map(postcard::take_from_bytes::<Checkpoint>) {
            ns.log.bookmarks = rows::decode(rest).unwrap_or_default();
            ns.queues = Queues::starting_at(checkpoint.next_id);
            is_local = checkpoint.region == env.region();
            if is_local {
                ns.log.positions = checkpoint.positions;
            } else {
                ns.log.bookmarks.values_mut().for_each(|bookmark| bookmark.topic_id = None);
                // A later split must see that this region has served the sessions.
                ns.checkpoints.schedule(env.now().mono);
            }
            ns.log.open(env);
        }
        paging::start(ns, env);
        Self { tables: &Table::LOAD_ORDER, from: Vec::new(), is_local, next_id: ns.queues.next_id() }
    }

    /// Returns whether everything is loaded.
    pub(crate) fn advance(&mut self, ns: &mut Namespace, budget: &mut Budget, env: &mut dyn Env) -> bool {
        while budget.remains()
            && let Some((&table, later)) = self.tables.split_first()
        {
            let prefix = [table as u8];
            let from = std::mem::take(&mut self.from).max(prefix.to_vec());
            let mut orphans = Vec::new();
            for (key, value) in env.rows(&prefix, &from) {
                if !budget.remains() {
                    self.from = key.to_vec();
                    break;
                }
                budget.spend_on_bytes(key.len() + value.len());
                if self.load(ns, table, key, value, budget, env).is_none() {
                    orphans.push(key.to_vec());
                }
            }
            for key in orphans {
                if table == Table::Sessions {
                    split::release_session(&key, env);
                }
                rows::remove(&key, env);
            }
            if self.from.is_empty() {
                self.tables = later;
            }
        }
        self.tables.is_empty()
    }

    /// `None` if the row is not needed.
    fn load(
        &self,
        ns: &mut Namespace,
        table: Table,
        key: &[u8],
        value: &[u8],
        budget: &mut Budget,
        env: &dyn Env,
    ) -> Option<()> {
        if table == Table::Retained {
            budget.spend(topic::levels(str::from_utf8(key).ok()?));
            ns.retained.restore(key, value);
            return Some(());
        }
        if table == Table::Deletions {
            ns.retained.deletions.count_row(&key[1..], rows::decode(value)?);
            return Some(());
        }
        let (id, rest) = rows::split_key(key)?;
        match table {
            Table::Sessions => {
                let record: Record = rows::decode(value)?;
                if !ns.peers.shard.serves(&record.client_id) {
                    budget.spend(split::release_steps(id, env));
                    return None;
                }
                ns.sessions.insert(id, record);
                ns.sessions.start_timers(id, env);
                if ns.sessions.get(id)?.counts_as_connected() {
                    ns.count_subscriber(id, true);
                }
            }
            Table::Wills if base::seeded::is_active("MqttWillsNotRestored") => return None,
            Table::Wills => {
                let will = u64::from_be_bytes(rest.try_into().ok()?);
                let is_due = ns.sessions.get(id).is_none_or(|session| session.record.will != Some(will));
                ns.wills.restore((id, will), value, is_due, env);
            }
            Table::Subscriptions if ns.is_persistent(id) => {
                let subscription: Subscription = rows::decode(value)?;
                budget.spend(topic::levels(&subscription.name));
                subscribe::add(ns, id, &Arc::new(subscription));
            }
            Table::Members => {
                let (hash, group) = rows::decode(value)?;
                lending::add_member(ns, id, group, &str::from_utf8(rest).ok()?.into(), hash);
            }
            Table::Loans => self.load_loan(ns, id, rest, rows::decode(value)?)?,
            Table::Presences => ns.presences.restore(key, value)?,
            Table::Sequences => ns.receipts.sequences.restore(id, rest, value)?,
            Table::Scans => self.load_scan(ns, id, str::from_utf8(rest).ok()?.into(), rows::decode(value)?)?,
            Table::Receipts if base::seeded::is_active("MqttReceiptsNotRestored") => {}
            Table::Receipts if self.is_local && ns.is_persistent(id) => {
                let packet_id = u16::from_be_bytes(rest.try_into().ok()?);
                ns.receipts.restore(Origin { session: id, packet_id }, value.try_into().ok()?);
            }
            Table::Entries | Table::Runs if base::seeded::is_active("MqttQueuesNotRestored") => return None,
            Table::Entries => load_entry(ns, id, rows::decode(value)?, budget, env)?,
            Table::Runs => load_run(ns, id, rows::decode(value)?, env)?,
            Table::Pages if ns.queues.pages.size_of(id).is_some() => ns.queues.pages.repack_if_sparse(id),
            Table::Bodies if ns.queues.has_body(id) => {}
            _ => return None,
        }
        Some(())
    }

    /// A loan whose entry no checkpoint has committed was not delivered, and is taken again.
    fn load_loan(&self, ns: &mut Namespace, session: u64, lent: &[u8], entry: u64) -> Option<()> {
        let id = LoanId { session, entry: u64::from_be_bytes(lent.try_into().ok()?) };
        let is_committed = entry < self.next_id && !base::seeded::is_active("MqttLoansNotRestored");
        if !is_committed {
            return None;
        }
        ns.borrower.loans.insert(id, Borrowed { entry, is_stored: true, is_listed: false });
        Some(())
    }

    fn load_scan(&self, ns: &mut Namespace, id: u64, name: Arc<str>, mut cursor: Cursor) -> Option<()> {
        let subscription = ns.subscriptions.get(id, &name)?.clone();
        // It started after the last checkpoint, so its id is handed out again.
        if cursor.place >= self.next_id {
            cursor.place = ns.queues.new_id();
        }
        ns.retained.resume(&mut cursor);
        ns.sessions.get_mut(id)?.scans.start(subscription, cursor);
        ns.sessions.unsaved_scans.insert((id, name));
        Some(())
    }
}

fn load_run(ns: &mut Namespace, id: u64, run: Run, env: &dyn Env) -> Option<()> {
    if !ns.is_persistent(run.holder) {
        ns.groups.get(run.holder)?;
    }
    let page = rows::decode(env.get(&Table::Pages.key(page_of(id)))?)?;
    ns.queues.insert_run(id, run, page);
    Some(())
}

fn load_entry(ns: &mut Namespace, id: u64, mut entry: Entry, budget: &mut Budget, env: &dyn Env) -> Option<()> {
    if !ns.is_persistent(entry.holder) {
        ns.groups.get(entry.holder)?;
    }
    let window = ns.sessions.get_mut(entry.holder).map(|session| &mut session.window);
    entry.slot.take_if(|slot| window.as_ref().is_some_and(|window| window.contains(slot.packet_id)));
    let holder = entry.holder;
    let slot = entry.slot;
    let options = entry.options.clone();
    let bytes = ns.queues.restore(id, entry, env)?;
    budget.spend_on_bytes(bytes);
    if let Some((window, slot)) = window.zip(slot) {
        window.push(Flight::restored(id, slot, options, bytes));
    } else if let Some(slot) = slot {
        lending::restore_loan(ns, id, holder, slot, bytes);
    }
    Some(())
}
