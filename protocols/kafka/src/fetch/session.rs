//! Fetch sessions (KIP-227): the connection remembers the client's partitions, so requests and responses name only changes.
//!
//! A connection has one session, which ends with it. After a reconnect the client is told to send a full request.

use crate::layout::ITEMS_MAX;
use api::offsets::LogBounds;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::FetchRequest;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const NEW_SESSION: i32 = 0;
const NO_SESSION: i32 = -1;

/// A partition that the client fetches.
#[derive(Clone, Debug)]
pub(super) struct Wanted {
    pub topic: Arc<str>,
    pub index: i32,
    pub offset: i64,
    pub bytes_max: usize,
    /// The id of its reader in the current request.
    pub reader: u64,
    /// What the client was last told; `None` after an error.
    pub reported: Option<LogBounds>,
}

#[derive(Default)]
pub(super) struct FetchSession {
    /// 0 if the client wants no session.
    pub id: i32,
    next_epoch: i32,
    /// In the order in which they are served, each partition once.
    pub wanted: Vec<Wanted>,
}

impl FetchSession {
    /// Applies a request. `seed` makes the id of a new session.
    pub(super) fn update(&mut self, request: &FetchRequest, seed: u64) -> Result<(), Code> {
        match request.session_epoch {
            NEW_SESSION => *self = Self { id: (seed % 0x7fff_ffff) as i32 + 1, ..Self::default() },
            NO_SESSION => *self = Self::default(),
            _ if self.id == 0 || request.session_id != self.id => return Err(Code::FetchSessionIdNotFound),
            epoch if epoch != self.next_epoch => return Err(Code::InvalidFetchSessionEpoch),
            _ => (),
        }
        self.next_epoch = self.next_epoch.checked_add(1).unwrap_or(1);
        if !request.topics.is_empty() || !request.forgotten_topics_data.is_empty() {
            self.apply_changes(request);
        }
        if self.wanted.len() > ITEMS_MAX {
            *self = Self::default();
            return Err(Code::FetchSessionIdNotFound);
        }
        Ok(())
    }

    fn apply_changes(&mut self, request: &FetchRequest) {
        let key = |wanted: &Wanted| (wanted.index, Arc::clone(&wanted.topic));
        // A request usually names few of the session's partitions.
        let changed = request.topics.iter().flat_map(|topic| &topic.partitions).map(|one| &one.partition);
        let named: BTreeSet<_> =
            changed.chain(request.forgotten_topics_data.iter().flat_map(|topic| &topic.partitions)).collect();
        let known = self.wanted.iter().enumerate().filter(|(_, wanted)| named.contains(&wanted.index));
        let mut places: BTreeMap<_, _> = known.map(|(place, wanted)| (key(wanted), place)).collect();
        for topic in &request.topics {
            let name: Arc<str> = topic.topic.as_str().into();
            for one in &topic.partitions {
                let topic = Arc::clone(&name);
                let index = one.partition;
                let offset = one.fetch_offset;
                let bytes_max = usize::try_from(one.partition_max_bytes).unwrap_or(0);
                let new = Wanted { topic, index, offset, bytes_max, reader: 0, reported: None };
                let place = *places.entry(key(&new)).or_insert(self.wanted.len());
                match self.wanted.get_mut(place) {
                    Some(known) => *known = new,
                    None => self.wanted.push(new),
                }
            }
        }
        for topic in &request.forgotten_topics_data {
            let name: Arc<str> = topic.topic.as_str().into();
            for index in &topic.partitions {
                places.remove(&(*index, Arc::clone(&name)));
            }
        }
        if !request.forgotten_topics_data.is_empty() {
            self.wanted.retain(|wanted| !named.contains(&wanted.index) || places.contains_key(&key(wanted)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_protocol::messages::TopicName;
    use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};

    fn request(id: i32, epoch: i32, changed: &[(i32, i64)], forgotten: &[i32]) -> FetchRequest {
        let one = |&(index, offset)| FetchPartition::default().with_partition(index).with_fetch_offset(offset);
        let name = || TopicName("t".into());
        let changed = FetchTopic::default().with_topic(name()).with_partitions(changed.iter().map(one).collect());
        let forgotten = ForgottenTopic::default().with_topic(name()).with_partitions(forgotten.to_vec());
        let request = FetchRequest::default().with_session_id(id).with_session_epoch(epoch);
        request.with_topics(vec![changed]).with_forgotten_topics_data(vec![forgotten])
    }

    fn offsets(session: &FetchSession) -> Vec<(i32, i64)> {
        session.wanted.iter().map(|wanted| (wanted.index, wanted.offset)).collect()
    }

    #[test]
    fn an_incremental_request_changes_adds_and_removes_partitions() {
        let mut session = FetchSession::default();
        session.update(&request(0, 0, &[(2, 20), (1, 10), (0, 0), (1, 11)], &[]), 6).unwrap();
        assert_eq!((session.id, offsets(&session)), (7, vec![(2, 20), (1, 11), (0, 0)]));
        session.update(&request(7, 1, &[(3, 30), (2, 21)], &[0]), 0).unwrap();
        assert_eq!(offsets(&session), [(2, 21), (1, 11), (3, 30)]);
        assert_eq!(session.update(&request(7, 1, &[], &[]), 0), Err(Code::InvalidFetchSessionEpoch));
        assert_eq!(session.update(&request(8, 2, &[], &[]), 0), Err(Code::FetchSessionIdNotFound));
        session.update(&request(7, -1, &[(5, 0)], &[]), 0).unwrap();
        assert_eq!((session.id, offsets(&session)), (0, vec![(5, 0)]));
    }

    #[test]
    fn a_session_cannot_grow_beyond_a_full_request() {
        let mut session = FetchSession::default();
        let all = Vec::from_iter((1..).zip(0..).take(ITEMS_MAX));
        session.update(&request(0, 0, &all, &[]), 0).unwrap();
        assert_eq!(session.update(&request(1, 1, &[(0, 0)], &[]), 0), Err(Code::FetchSessionIdNotFound));
        assert!(session.wanted.is_empty());
    }
}
