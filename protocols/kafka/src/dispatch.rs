//! Passes each request of an authenticated connection to its handler, and returns the responses in the order of the requests.
//!
//! **Invariants**
//! - I1  only Produce requests are pipelined: nothing starts while a request of another kind is in progress, and its response
//!   follows those of earlier Produce requests.

use crate::consumer_groups;
use crate::fetch::Fetcher;
use crate::frame::{Header, Request, Response};
use crate::produce::{Producers, Receipt};
use crate::scope::{Fallible, Scope};
use crate::share::{self, ShareSession};
use crate::task::{Effect, LOCAL, Output, Reply, Task, Tasks};
use crate::transactions::{self, listing};
use crate::{acls, apis, commits, configs, epochs, groups, metadata, offsets, records, scram_users, topics};
use crate::{log_dirs, placement, quorum, reassignments};
use api::event::ClientEvent;
use base::{Mono, Rng};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::ApiKey;
use kafka_protocol::protocol::Encodable;
use std::time::Duration;

pub(crate) struct Dispatcher {
    pub scope: Scope,
    rng: Rng,
    producers: Producers,
    pub fetcher: Fetcher,
    pub share: ShareSession,
    /// The request in progress, unless it is a Produce or Fetch.
    tasks: Tasks<Response>,
    has_task: bool,
    has_requested_metadata: bool,
}

impl Dispatcher {
    pub(crate) fn new(scope: Scope, seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let producers = Producers::default();
        let fetcher = Fetcher::new(rng.next_u64());
        Self {
            scope,
            rng,
            producers,
            fetcher,
            share: ShareSession::default(),
            tasks: Tasks::default(),
            has_task: false,
            has_requested_metadata: false,
        }
    }

    pub(crate) fn is_ready(&self) -> bool {
        !self.has_task && !self.fetcher.is_waiting() && !self.share.is_waiting() && !self.producers.is_full() // I1
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.is_ready() && self.producers.is_idle()
    }

    /// Whether batches have yet to be stored.
    pub(crate) fn is_producing(&self) -> bool {
        !self.producers.is_idle()
    }

    /// The number of Produce requests in progress.
    pub(crate) fn produce_requests(&self) -> usize {
        self.producers.requests()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        base::earliest(self.fetcher.next_deadline(), self.share.next_deadline()).filter(|_| self.producers.is_idle())
    }

    /// An error closes the connection.
    pub(crate) fn handle(&mut self, now: Mono, request: &Request, out: &mut Output) -> Result<(), String> {
        let header = request.header;
        let scope = &self.scope;
        let task = match header.key {
            ApiKey::Produce => {
                let body_bytes = request.body.as_ref().map_or(0, |body| body.len());
                self.producers.handle(header, request.decode()?, body_bytes, scope);
                return Ok(());
            }
            ApiKey::ShareFetch | ApiKey::ShareAcknowledge => match self.share.handle(now, request, scope, out)? {
                Some(forwarding) => forwarding,
                None => return Ok(()),
            },
            ApiKey::Fetch => {
                return self.fetcher.handle(now, (header, &request.client_id), &request.decode()?, scope, out);
            }
            ApiKey::InitProducerId => {
                encoded(header, transactions::init(scope, &request.decode()?, header.version, &mut self.rng))
            }
            ApiKey::Metadata if !self.has_requested_metadata => {
                self.has_requested_metadata = true;
                let response = task_for(request, scope)?;
                metadata::check_primary(scope.clone(), Duration::ZERO).then(|()| response)
            }
            _ => task_for(request, scope)?,
        };
        self.has_task = true;
        self.tasks.start(task, out);
        Ok(())
    }

    /// Continues the Produce requests. Returns whether it did anything.
    pub(crate) fn publish_next(&mut self, out: &mut Output) -> bool {
        self.producers.explain_next() || self.producers.publish_next(&self.scope, out)
    }

    pub(crate) fn handle_event(&mut self, now: Mono, event: ClientEvent, out: &mut Output) {
        let bytes = event.bytes();
        if !matches!(event, ClientEvent::Stored(_)) {
            out.effects.push(Effect::Consumed(bytes));
        }
        match event {
            ClientEvent::Stored(delivery) if self.share.owns(delivery.consumer_id) => {
                self.share.handle_delivery(now, delivery, bytes, out)
            }
            ClientEvent::ConsumerClosed { consumer_id } if self.share.owns(consumer_id) => {
                self.share.remove(consumer_id, out)
            }
            ClientEvent::Stored(delivery) => self.fetcher.handle_delivery(now, LOCAL, delivery, bytes, out),
            ClientEvent::ConsumerClosed { consumer_id } => self.fetcher.remove(consumer_id, out),
            ClientEvent::OffsetReceipt { producer_id, offset, append_ms } => {
                self.producers.handle_outcome(producer_id, Ok(Receipt { offset, append_ms }))
            }
            ClientEvent::PublishThrottled(delay) => self.producers.throttle.record(delay),
            ClientEvent::StorageClass { is_object, .. } => self.producers.writes_objects |= is_object,
            ClientEvent::DispatchThrottled(delay) => self.fetcher.throttle.record(delay),
            ClientEvent::SendError { producer_id, code, text, .. } => {
                self.producers.handle_outcome(producer_id, Err((code, text)));
            }
            ClientEvent::RecordRules { producer_id, rules } => self.producers.handle_rules(producer_id, *rules),
            ClientEvent::ProducerClosed { producer_id } => self.producers.handle_closed(producer_id),
            event => {
                if let Some(id) = event.request_id() {
                    self.handle_reply(now, id, Reply::Node(event), out);
                }
            }
        }
    }

    pub(crate) fn handle_reply(&mut self, now: Mono, id: u64, reply: Reply, out: &mut Output) {
        if self.producers.tasks.awaits(id) {
            self.producers.tasks.handle_reply(id, reply, out);
            self.producers.advance(out);
        } else if self.share.tasks.awaits(id) {
            self.share.tasks.handle_reply(id, reply, out);
        } else if self.fetcher.tasks.awaits(id) {
            self.fetcher.tasks.handle_reply(id, reply, out);
            self.fetcher.advance(now, out);
        } else {
            self.tasks.handle_reply(id, reply, out);
        }
    }

    pub(crate) fn take_response(&mut self, now: Mono, out: &mut Output) -> Option<Response> {
        if !self.producers.is_idle() {
            self.producers.advance(out);
            return self.producers.take_response(); // I1
        }
        self.fetcher.advance(now, out);
        if let Some(response) = self.share.take_response(now, &self.scope, out) {
            return Some(response);
        }
        let finished = self.tasks.finished.pop_front();
        self.has_task &= finished.is_none();
        finished.or_else(|| self.fetcher.take_response(now, out))
    }
}

/// The response to ApiVersions, which is the same before and after the login.
pub(crate) fn api_versions(request: &Request) -> Response {
    let code = if request.body.is_some() { 0 } else { Code::UnsupportedVersion.code() };
    request.header.respond(&apis::versions().with_error_code(code))
}

fn encoded<R: Encodable + Send + 'static>(header: Header, task: Task<R>) -> Task<Response> {
    task.map(move |response| header.respond(&response))
}

/// For a response that has no field for this error. An empty one would be a wrong answer, so the connection is closed, and the client
/// asks again.
fn encoded_or_closed<R: Encodable + Send + 'static>(header: Header, task: Fallible<R>) -> Task<Response> {
    task.map(move |response| header.respond(&response.map_err(|error| error.text)?))
}

fn task_for(request: &Request, scope: &Scope) -> Result<Task<Response>, String> {
    let header = request.header;
    let version = request.header.version;
    Ok(match header.key {
        ApiKey::ApiVersions => Task::Done(api_versions(request)),
        ApiKey::Metadata => match request.decode()? {
            query if metadata::wants_all(&query, version) => crate::all_topics::respond(scope, header, &query),
            query => encoded(header, metadata::metadata(scope, query, version)),
        },
        ApiKey::DescribeTopicPartitions => {
            encoded_or_closed(header, crate::topic_pages::describe(scope, request.decode()?))
        }
        ApiKey::DescribeCluster => encoded(header, metadata::describe_cluster(scope, &request.decode()?)),
        ApiKey::FindCoordinator => encoded(header, metadata::find_coordinator(scope, request.decode()?, version)),
        ApiKey::OffsetForLeaderEpoch => encoded(header, epochs::end_offsets(scope, request.decode()?)),
        ApiKey::ListOffsets => encoded(header, offsets::list(scope, request.decode()?, version)),
        ApiKey::DeleteRecords => encoded(header, records::delete(scope, request.decode()?)),

        ApiKey::JoinGroup => encoded(header, groups::join(scope, request.decode()?, &request.client_id, version)),
        ApiKey::SyncGroup => encoded(header, groups::sync(scope, &request.decode()?)),
        ApiKey::Heartbeat => encoded(header, groups::heartbeat(scope, &request.decode()?)),
        ApiKey::LeaveGroup => encoded(header, groups::leave(scope, request.decode()?, version)),
        ApiKey::ConsumerGroupHeartbeat => {
            encoded(header, consumer_groups::heartbeat(scope, request.decode()?, &request.client_id))
        }
        ApiKey::ConsumerGroupDescribe => encoded(header, consumer_groups::describe(scope, request.decode()?)),
        ApiKey::DescribeGroups => encoded(header, groups::describe(scope, request.decode()?, version)),
        ApiKey::ListGroups => encoded(header, groups::list(scope, request.decode()?)),
        ApiKey::DeleteGroups => encoded(header, groups::delete(scope, request.decode()?)),
        ApiKey::OffsetCommit => encoded(header, commits::commit(scope, request.decode()?)),
        ApiKey::OffsetFetch if version >= 8 => {
            encoded(header, commits::fetch_groups(scope, request.decode()?, version))
        }
        ApiKey::OffsetFetch => encoded(header, commits::fetch(None, scope, &request.decode()?, version)),
        ApiKey::OffsetDelete => encoded(header, commits::delete(scope, request.decode()?)),

        ApiKey::CreateTopics => encoded(header, topics::create(scope, request.decode()?)),
        ApiKey::CreatePartitions => encoded(header, topics::add_partitions(scope, request.decode()?)),
        ApiKey::DeleteTopics => encoded(header, topics::delete(scope, request.decode()?)),
        ApiKey::DescribeClientQuotas => encoded(header, crate::client_quotas::describe(scope, request.decode()?)),
        ApiKey::AlterClientQuotas => encoded(header, crate::client_quotas::alter(scope, request.decode()?)),
        ApiKey::DescribeConfigs => encoded(header, configs::describe(scope, request.decode()?)),
        ApiKey::AlterConfigs => encoded(header, configs::alter(scope, request.decode()?)),
        ApiKey::IncrementalAlterConfigs => encoded(header, configs::alter_incrementally(scope, request.decode()?)),

        ApiKey::AddPartitionsToTxn => encoded(header, transactions::add_partitions(scope, request.decode()?, version)),
        ApiKey::AddOffsetsToTxn => encoded(header, transactions::add_offsets(scope, &request.decode()?, version)),
        ApiKey::TxnOffsetCommit => encoded(header, transactions::commit_offsets(scope, request.decode()?, version)),
        ApiKey::EndTxn => transactions::end(scope, &request.decode()?, header),
        ApiKey::DescribeProducers => encoded(header, transactions::producers::describe(scope, request.decode()?)),
        ApiKey::DescribeTransactions => encoded(header, listing::describe(scope, request.decode()?)),
        ApiKey::ListTransactions => encoded(header, listing::list(scope, request.decode()?)),

        ApiKey::DescribeAcls => encoded(header, acls::describe(scope, request.decode()?)),
        ApiKey::CreateAcls => encoded(header, acls::create(scope, request.decode()?)),
        ApiKey::DeleteAcls => encoded(header, acls::delete(scope, request.decode()?)),
        ApiKey::DescribeUserScramCredentials => encoded(header, scram_users::describe(scope, request.decode()?)),
        ApiKey::AlterUserScramCredentials => encoded(header, scram_users::alter(scope, request.decode()?)),

        ApiKey::ShareGroupHeartbeat => {
            encoded(header, share::members::heartbeat(scope, request.decode()?, &request.client_id))
        }
        ApiKey::ShareGroupDescribe => encoded(header, share::members::describe(scope, request.decode()?)),
        ApiKey::DescribeShareGroupOffsets => encoded(header, share::offsets::describe(scope, request.decode()?)),
        ApiKey::AlterShareGroupOffsets => encoded(header, share::offsets::alter(scope, request.decode()?)),
        ApiKey::DeleteShareGroupOffsets => encoded(header, share::offsets::delete(scope, request.decode()?)),
        _ => cluster_task_for(request, scope)?,
    })
}

/// The requests with which tools inspect and rearrange a cluster.
fn cluster_task_for(request: &Request, scope: &Scope) -> Result<Task<Response>, String> {
    let header = request.header;
    Ok(match header.key {
        ApiKey::AlterPartitionReassignments => {
            encoded_or_closed(header, reassignments::reassign(scope, request.decode()?))
        }
        ApiKey::ListPartitionReassignments => encoded(header, reassignments::list_reassignments(&request.decode()?)),
        ApiKey::DescribeLogDirs => encoded(header, log_dirs::describe(scope, request.decode()?)),
        ApiKey::AlterReplicaLogDirs => encoded_or_closed(header, log_dirs::alter(scope, request.decode()?)),
        ApiKey::ElectLeaders => encoded_or_closed(header, placement::elect(scope, request.decode()?)),
        ApiKey::DescribeQuorum => encoded(header, quorum::describe(scope, &request.decode()?)),
        ApiKey::UpdateFeatures => Task::Done(header.respond(&apis::update_features(request.decode()?))),
        ApiKey::ListConfigResources => encoded(header, configs::list(scope, request.decode()?, header.version)),
        key => return Err(format!("{key:?} is not valid after the login")),
    })
}
