//! A consumer in a group: it follows its assignment, starts at the committed offsets, and commits what it has processed.

use super::client::Client;
use super::fetcher::Fetcher;
use super::member::{Change, GroupProtocol, Member};
use super::offsets::{self, Committed, NewOffset};
use super::records::Position;
use crate::apps::connection::Failure;
use crate::history::apps::kafka::{Assignment, Commit, Partition, RecordNumber, RoundTrip, TxnNumber};
use crate::queue::{MS, Time};
use std::collections::BTreeMap;

const HEARTBEAT_INTERVAL: Time = 700 * MS;

pub(super) struct Consumer {
    pub(super) client: Client,
    pub(super) member: Member,
    pub(super) fetcher: Fetcher,
    assignments: BTreeMap<Partition, Assignment>,
    /// The positions after processed records.
    uncommitted: BTreeMap<Partition, Position>,
    heartbeat_at: Time,
}

impl Consumer {
    pub(super) fn new(client: Client, member: Member) -> Self {
        let assignments = BTreeMap::new();
        let uncommitted = BTreeMap::new();
        Self { client, member, fetcher: Fetcher::default(), assignments, uncommitted, heartbeat_at: 0 }
    }

    /// Returns up to `count` records of each partition, which then count as processed.
    pub(super) async fn poll(&mut self, count: usize) -> Vec<RecordNumber> {
        let app = self.client.app.clone();
        // A consumer keeps fetching while it has no coordinator.
        if let Err(failure) = Box::pin(self.coordinate()).await {
            self.client.back_off(failure).await;
        }
        if self.assignments.is_empty() {
            app.pause(HEARTBEAT_INTERVAL).await;
        }
        Box::pin(self.fetcher.fetch(&mut self.client)).await;
        let mut numbers = Vec::new();
        for (partition, record) in self.fetcher.take(count) {
            app.history().kafka.mark_processed(&self.member.group, record.number, app.step());
            self.uncommitted.insert(partition, Position { offset: record.position.offset + 1, ..record.position });
            numbers.push(record.number);
        }
        numbers
    }

    async fn coordinate(&mut self) -> Result<(), Failure> {
        let now = self.client.app.now();
        if self.heartbeat_at <= now {
            match self.member.heartbeat(&mut self.client).await? {
                Change::None => self.heartbeat_at = now + HEARTBEAT_INTERVAL,
                Change::Assigned(partitions, trip) => {
                    self.commit().await;
                    self.set_assignment(partitions, trip);
                }
                Change::Lost => {
                    self.assignments.clear();
                    self.rewind();
                }
            }
        }
        let new = Vec::from_iter(self.assignments.keys().filter(|one| !self.fetcher.has(one)).map(|one| one.index));
        if new.is_empty() {
            return Ok(());
        }
        for Committed { fetched, epoch } in offsets::fetch_committed(&mut self.client, &self.member.group, new).await? {
            let position = (fetched.offset >= 0).then_some(Position { offset: fetched.offset, epoch });
            self.fetcher.assign(fetched.partition.clone(), position);
            self.client.app.history().kafka.fetched_offsets.push(fetched);
        }
        Ok(())
    }

    fn set_assignment(&mut self, partitions: Vec<Partition>, trip: RoundTrip) {
        self.assignments.retain(|partition, _| partitions.contains(partition));
        self.uncommitted.retain(|partition, _| partitions.contains(partition));
        self.fetcher.retain(|partition| partitions.contains(partition));
        for partition in partitions {
            self.assignments.entry(partition.clone()).or_insert_with(|| {
                let new = Assignment {
                    group: self.member.group.clone(),
                    partition,
                    member: self.member.id.to_string(),
                    trip,
                };
                self.client.app.history().kafka.assignments.push(new.clone());
                new
            });
        }
    }

    /// Goes back to the committed offsets.
    pub(super) fn rewind(&mut self) {
        self.uncommitted.clear();
        self.fetcher.retain(|_| false);
    }

    /// Takes the uncommitted positions, and records the attempt to commit them.
    pub(super) fn take_offsets(&mut self, txn: Option<TxnNumber>) -> Vec<NewOffset> {
        let commits = &mut self.client.app.history().kafka.commits;
        let offsets = std::mem::take(&mut self.uncommitted).into_iter().map(|(partition, position)| {
            let assignment = self.assignments[&partition].clone();
            commits.push(Commit { assignment, offset: position.offset, txn, accepted: None });
            NewOffset { index: partition.index, position, number: commits.len() - 1 }
        });
        offsets.collect()
    }

    /// Makes one attempt, as an automatic commit does.
    pub(super) async fn commit(&mut self) {
        if self.uncommitted.is_empty() {
            return;
        }
        let positions = self.uncommitted.clone();
        let offsets = self.take_offsets(None);
        let request = offsets::commit_request(&self.member.group, &offsets)
            .with_member_id(self.member.id.clone())
            .with_group_instance_id(self.member.instance.clone())
            .with_generation_id_or_member_epoch(self.member.epoch);
        let handled = self.member.membership_errors(&self.client);
        match self.client.try_call(&self.member.route(), &request, &handled).await {
            Ok(response) if response.error.is_none() => {
                let commits = &mut self.client.app.history().kafka.commits;
                offsets.iter().for_each(|offset| commits[offset.number].accepted = Some(response.trip));
            }
            _ => {
                self.uncommitted = positions;
                self.heartbeat_at = 0;
            }
        }
    }

    /// A static member of a classic group does not leave.
    pub(super) async fn close(&mut self) {
        self.commit().await;
        if self.member.instance.is_none() || self.member.protocol == GroupProtocol::Consumer {
            self.member.leave(&mut self.client).await;
        }
    }
}
