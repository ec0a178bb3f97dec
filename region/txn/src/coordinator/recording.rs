//! Writes a committed transaction to the commit log of its protected namespace, before any topic ends it (ADR 0043).
//!
//! Nothing of it is stored in the coordinator. The next owner records the transaction again, and a topic that has ended it by then
//! describes an empty part. That is harmless, because the complete record is earlier in the log.
//!
//! **States**  Describing (each topic reports its part) → Recording (the commit log stores the parts) → done.
//!
//! **Invariants**
//! - I1  a transaction with topics in several protected namespaces has no record. One commit log could otherwise acknowledge input
//!   whose output is hidden for lack of a record in another one.

use super::rows::Member;
use api::commit_log::{self, CommitSignal, PROGRESS_BYTES_MAX, Parts};
use base::{NamespaceName, TopicName};
use std::collections::BTreeSet;

#[derive(Debug)]
pub(super) struct Recording {
    log: TopicName,
    undescribed: BTreeSet<TopicName>,
    parts: Parts,
    progress_bytes: usize,
    is_done: bool,
}

impl Recording {
    /// `None` unless the transaction publishes in the one namespace of its members that has a commit log (I1).
    pub(super) fn of(members: &BTreeSet<Member>, is_recorded: impl Fn(&NamespaceName) -> bool) -> Option<Self> {
        let mut namespaces: BTreeSet<_> = members.iter().map(|member| member.topic.namespace()).collect();
        namespaces.retain(|namespace| is_recorded(namespace));
        let namespace = namespaces.pop_first().filter(|_| namespaces.is_empty())?;
        let own = members.iter().filter(|member| member.topic.namespace() == namespace);
        own.clone().find(|member| member.subscription.is_none())?;
        let log = commit_log::topic(namespace)?;
        let undescribed = own.map(|member| member.topic.clone()).collect();
        Some(Self { log, undescribed, parts: Parts::new(), progress_bytes: 0, is_done: false })
    }

    pub(super) fn is_done(&self) -> bool {
        self.is_done
    }

    /// The messages that have no reply yet.
    pub(super) fn requests(&self) -> impl Iterator<Item = (TopicName, CommitSignal)> + '_ {
        let record = self.undescribed.is_empty().then(|| (self.log.clone(), CommitSignal::Record(self.parts.clone())));
        self.undescribed.iter().map(|topic| (topic.clone(), CommitSignal::Describe)).chain(record)
    }

    /// Handles a reply. True if it was the last one of its state.
    pub(super) fn handle(&mut self, topic: &TopicName, signal: CommitSignal) -> bool {
        match signal {
            CommitSignal::Described(mut part) if self.undescribed.remove(topic) => {
                self.progress_bytes += part.progress_bytes();
                if self.progress_bytes > PROGRESS_BYTES_MAX {
                    part.progress.clear();
                }
                if part.last.is_some() || !part.progress.is_empty() {
                    self.parts.push((topic.local().to_owned(), part));
                }
                self.is_done = self.undescribed.is_empty() && self.parts.iter().all(|(_, part)| part.last.is_none());
                self.undescribed.is_empty()
            }
            CommitSignal::Recorded if self.undescribed.is_empty() => {
                self.is_done = true;
                true
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::commit_log::Part;
    use base::{Position, SubscriptionName};

    /// The topics of the record. Those named `in` have progress, and the others output. Namespace `t/plain` has no commit log.
    fn recorded(topics: &[&str], progress_bytes: usize) -> Option<Vec<String>> {
        let member = |name: &&str| Member {
            topic: TopicName::parse(name).unwrap(),
            subscription: name.ends_with("/in").then(|| SubscriptionName::parse("s").unwrap()),
        };
        let members: BTreeSet<Member> = topics.iter().map(member).collect();
        let mut recording = Recording::of(&members, |namespace| namespace.local() != "plain")?;
        for Member { topic, subscription } in members {
            let part = match subscription {
                Some(_) => Part { progress: vec!["A".repeat(progress_bytes)], ..Part::default() },
                None => Part { last: Some(Position::EARLIEST), ..Part::default() },
            };
            recording.handle(&topic, CommitSignal::Described(part));
        }
        Some(recording.parts.into_iter().map(|(name, _)| name).collect())
    }

    #[test]
    fn i1_only_a_transaction_with_output_in_one_protected_namespace_has_a_record() {
        assert_eq!(recorded(&["t/a/in", "t/a/out", "t/plain/other"], 4).unwrap(), ["in", "out"]);
        assert_eq!(recorded(&["t/a/in", "t/a/out"], PROGRESS_BYTES_MAX + 1).unwrap(), ["out"]);
        assert_eq!(recorded(&["t/a/in", "t/b/out"], 4), None);
        assert_eq!(recorded(&["t/a/in", "t/plain/out"], 4), None);
    }
}
