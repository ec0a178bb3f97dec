//! Simulated operators that move the namespace's primary region, and clients that follow it.
//!
//! Each move uses the same state machine as the CLI ([`parity::PrimaryMove`]), over the regions' REST API. Several may run
//! concurrently and independently. A client that is redirected to another region repeats its lookup there.
//!
//! **Invariants**
//! - I1  a permanently lost primary gets a successor: eventually another region takes over.
//! - I2  the regions of a protected namespace converge: a run does not end before.
//! - I3  a standby whose verdict was ready when its primary was lost is elected: no operator steps in, so the run stalls otherwise.

use super::nemesis::one_of;
use super::{Event, Fault, Phase, World};
use crate::bugs::Bug;
use crate::history::operations::Action;
use crate::history::{PrimaryUpdate, has_position};
use crate::host::{ShardRef, WALL_START_MS};
use crate::options::NAMESPACE;
use crate::options::Workload;
use crate::queue::{MS, SECOND, Time};
use admin::{HttpId, HttpResponse, Method};
use base::{Mono, Now, RegionName};
use bytes::Bytes;
use meta_api::MetaEvent;
use node::Output;
use parity::{DrainStatus, MoveKind, MovePlan, MoveQuery, MoveRegion, MoveRequest, MoveResponse, PrimaryMove};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::PrimaryRecord;
use tenancy::keys::Key;
use wire::region::RegionFrame;

const REQUEST_TIMEOUT: Time = 3 * SECOND;
/// The longest client pause in a planned move.
const PAUSE_MAX: Duration = Duration::from_secs(8);
/// How soon a failover starts after the primary is lost.
const TAKE_OVER_WITHIN: Time = 5 * SECOND;

/// All moves of a run.
#[derive(Default)]
pub(super) struct Operators {
    moves: Vec<PrimaryMove>,
    /// Requests in flight.
    pending: BTreeMap<HttpId, (usize, MoveQuery)>,
    /// The newest record of any region, when `moves::track` last looked.
    pub(super) newest_record: PrimaryRecord,
    /// The term and step of a lost primary that had a ready verdict on a standby (I3).
    ready_in: Option<(u64, u64)>,
    /// A rehearsal says nothing of a voter that loses its ballots afterwards.
    pub(super) has_lost_ballots: bool,
    pub(super) wipe: super::wipes::Wipe,
    pub(super) verdicts: super::verdicts::Verdicts,
}

impl Operators {
    pub(super) fn are_idle(&self) -> bool {
        self.moves.iter().all(|one| one.outcome().is_some())
    }
}

impl World {
    fn operator_now(&self) -> Now {
        Now { mono: Mono(self.now), wall_ms: WALL_START_MS + self.now / MS }
    }

    /// The moves that a seed decides.
    pub(super) fn plan_moves(&mut self, from: Time, until: Time) {
        let regions = self.regions.len();
        let primary = self.options.geo.primary;
        if !primary.has_primary() {
            return;
        }
        let mut rng = self.rng.nemesis.fork("moves");
        for number in 0..primary.switchovers + primary.failovers {
            let to = one_of(regions, &mut rng);
            let planned = number < primary.switchovers;
            let at = from + SECOND + rng.below(until - from);
            self.queue.schedule(at, Event::Fault(Fault::MovePrimary { to, planned }));
            if self.history.is_ordered && !self.options.geo.loses_region && !self.options.geo.fault_free {
                // A standby misses the move, and then gets the entries of both primaries at once.
                let absent = (to + 1 + one_of(regions - 1, &mut rng)) % regions;
                for link in (0..self.links.len()).filter(|link| self.links[*link].between.contains(&absent)) {
                    self.queue.schedule(at - SECOND, Event::Fault(Fault::Cut { link, for_time: 4 * SECOND }));
                }
            }
            if rng.percent(20) {
                // A concurrent operator, with the same or another target.
                let to = one_of(regions, &mut rng);
                let soon = rng.below(SECOND);
                self.queue.schedule(at + soon, Event::Fault(Fault::MovePrimary { to, planned }));
            }
        }
    }

    /// Starts a move.
    pub(super) fn move_primary(&mut self, to: usize, planned: bool) {
        self.history.is_leased &= planned;
        self.operators.verdicts.promise = None;
        if let Some(app) = self.apps.app() {
            let action = if planned { Action::Switchover { to } } else { Action::Failover { to } };
            app.operations().begin(action, self.step, self.now);
        }
        // Kafka's clients delete records, which only a protected standby follows.
        let leaves_records = self.options.workloads.contains(&Workload::Kafka) && !self.options.geo.primary.protected;
        // These consumers hold messages while they cannot publish, so a switchover that waits for them never ends.
        let holds_messages = [Workload::Transactions, Workload::Http].into_iter().any(|one| self.options.runs(one));
        // After a failover, such a consumer discards what it has acknowledged, and acknowledges it again only with a newer message.
        let discards_messages = self.operators.wipe.is_rebuilding() && self.options.geo.primary.cumulative;
        let plan = MovePlan {
            kind: if planned { MoveKind::Switchover } else { MoveKind::Failover },
            to: self.regions[to].name.clone(),
            is_dry_run: false,
            accepts_loss: !planned || leaves_records,
            redelivers: discards_messages || holds_messages && self.options.disaster().is_some(),
            pause_max: PAUSE_MAX,
        };
        let places = (0..self.options.regions).map(|region| self.move_region(region)).collect();
        self.operators.moves.push(PrimaryMove::new(self.operator_now(), plan, places));
        self.drive(self.operators.moves.len() - 1);
    }

    fn move_region(&self, region: usize) -> MoveRegion {
        let answers = self.hosts_of(region).into_iter().any(|host| self.hosts[host].is_awake());
        let record =
            if answers { Ok(self.regions[region].primary_record()) } else { Err("no node responds".to_owned()) };
        let number = self.regions[region].number;
        MoveRegion { name: self.regions[region].name.clone(), number, record }
    }

    /// Sends a move's next requests.
    pub(super) fn drive(&mut self, index: usize) {
        let now = self.operator_now();
        let rest = self.operators.moves[index].delay(now.mono);
        if !rest.is_zero() {
            let at = self.now + u64::try_from(rest.as_nanos()).unwrap_or(SECOND);
            return self.queue.schedule(at, Event::Drive { index });
        }
        let is_asked =
            |query: &MoveQuery| self.operators.pending.values().any(|(other, asked)| (*other, asked) == (index, query));
        let queries: Vec<MoveQuery> =
            self.operators.moves[index].requests().into_iter().filter(|query| !is_asked(query)).collect();
        for query in queries {
            self.http_ids += 1;
            let id = HttpId(self.http_ids);
            self.queue.schedule(self.now + REQUEST_TIMEOUT, Event::RequestTimeout { id });
            let region = self.regions.iter().position(|region| region.name == query.region);
            let host =
                region.and_then(|region| self.hosts_of(region).into_iter().find(|host| self.hosts[*host].is_awake()));
            let (method, path, body) = request(&query.request);
            self.operators.pending.insert(id, (index, query));
            if let Some(host) = host {
                // The CLI follows a redirect to the node that owns all topics. Here the first node forwards instead.
                self.send_http(host, id, method, path, "redirect=false".to_owned(), body);
            }
        }
        if let Some(outcome) = self.operators.moves[index].outcome() {
            self.trace.record(self.now, format_args!("move {index} ends: {outcome:?}"));
        }
    }

    /// A node answered a request.
    pub(super) fn on_http_response(&mut self, id: HttpId, response: &HttpResponse) {
        let Some((_, query)) = self.operators.pending.get(&id) else { return };
        let mut answer = decode_response(&query.request, response);
        if let MoveResponse::Drain(drain) = &mut answer
            && self.injector.is(Bug::DrainedTooSoon)
        {
            *drain = DrainStatus { topics: drain.topics, drained: true, ..DrainStatus::default() };
        }
        self.trace.record(self.now, format_args!("{query:?}: {answer:?}"));
        self.finish_request(id, answer);
    }

    /// A request timed out.
    pub(super) fn on_request_timeout(&mut self, id: HttpId) {
        self.finish_request(id, MoveResponse::Unreachable("no answer".to_owned()));
    }

    fn finish_request(&mut self, id: HttpId, answer: MoveResponse) {
        let Some((index, query)) = self.operators.pending.remove(&id) else { return };
        let now = self.operator_now();
        self.operators.moves[index].handle_response(now, &query.region, answer);
        self.queue.schedule(self.now, Event::Drive { index });
    }

    /// Whether no move is running, and the primary is a surviving region (I1).
    pub(super) fn is_settled(&mut self) -> bool {
        if !self.options.geo.primary.has_primary() {
            return true;
        }
        let over = self.operators.are_idle();
        let living = (0..self.regions.len()).find(|region| !self.history.is_lost(*region));
        let Some(living) = living.filter(|_| over) else { return false };
        let primary = self.regions[living].primary_record().home;
        let is_lost = |name: &RegionName| {
            (0..self.regions.len()).any(|region| self.regions[region].name == *name && self.has_no_data(region))
        };
        match primary {
            Some(primary) if !is_lost(&primary) => true,
            Some(_) if self.is_election_promised(living) || self.awaits_election() => false,
            Some(_) => {
                self.move_primary(living, false);
                false
            }
            None => {
                self.move_primary(living, true);
                false
            }
        }
    }

    fn has_no_data(&self, region: usize) -> bool {
        self.lost.contains(&region) || self.regions[region].is_emptied()
    }

    /// Called just before a region is lost. Notes whether it is the primary, and has a ready verdict on a standby (I3).
    pub(super) fn record_verdicts(&mut self, region: usize) {
        if self.verdicts_in(region).iter().any(crate::apps::is_ready) {
            let record = self.regions[region].primary_record();
            self.operators.ready_in = Some((record.term, record.step));
            self.trace.record(self.now, format_args!("the lost primary has a ready verdict on a standby"));
        }
        self.operators.verdicts.promise = self.promised_election(region);
    }

    /// I3
    fn is_election_promised(&self, living: usize) -> bool {
        let record = self.regions[living].primary_record();
        self.operators.ready_in == Some((record.term, record.step)) && !self.operators.has_lost_ballots
    }

    /// Whether a standby of a lost primary may still be elected, so that no operator steps in.
    fn awaits_election(&self) -> bool {
        let living = (0..self.regions.len()).filter(|region| !self.has_no_data(*region));
        let is_eligible = |region: &crate::region::Region| {
            region.primary_record().running_failover().is_some_and(|auto| auto.is_eligible(&region.name))
        };
        let mut living = living.map(|region| &self.regions[region]);
        living.clone().all(crate::region::Region::has_ballot) && living.any(is_eligible)
    }

    /// Whether the surviving regions of a protected namespace have the same deletions and partitioned topics (I2).
    pub(super) fn is_mirrored(&self) -> bool {
        let namespace =
            base::NamespaceName::new(NAMESPACE.0, NAMESPACE.1).ok().filter(|_| self.options.geo.primary.protected);
        let Some(namespace) = namespace else { return true };
        let hosts =
            self.hosts.iter().filter(|host| !self.lost.contains(&host.region) && !self.options.is_witness(host.region));
        let mut digests = hosts.filter_map(|host| host.process.as_ref()).map(|process| {
            let directory = &process.shards[0].node.broker().core().directory;
            (directory.generations().digest(&namespace), directory.topic_digests(&namespace).partitioned)
        });
        digests.next().is_none_or(|first| digests.all(|other| other == first))
    }

    /// Schedules a failover, since the lost region may be the primary.
    pub(super) fn plan_successor(&mut self, lost: usize) {
        let others: Vec<usize> = (0..self.regions.len()).filter(|region| *region != lost).collect();
        if self.options.geo.primary.has_primary() && self.phase != Phase::Over && !self.history.is_leased {
            let to = others[one_of(others.len(), &mut self.rng.nemesis)];
            let at = self.now + self.rng.nemesis.below(TAKE_OVER_WITHIN);
            self.queue.schedule(at, Event::Fault(Fault::MovePrimary { to, planned: false }));
        }
    }

    // ---- primary updates

    /// Records the primary region updates that a node receives.
    pub(super) fn record_primary_updates(&mut self, host: usize, events: &[MetaEvent]) {
        if !self.options.geo.primary.has_primary() {
            return;
        }
        let region = self.hosts[host].region;
        let step = self.step;
        let at = self.now;
        for event in events.iter().filter(|event| matches!(Key::parse(&event.key), Some(Key::Primary(_)))) {
            let record: PrimaryRecord =
                event.value.as_ref().and_then(|value| serde_json::from_slice(value).ok()).unwrap_or_default();
            let serves = record.consumers(&self.regions[region].name) == tenancy::ServedBy::Local;
            let updates = self.hosts[host].shards().map(|shard| PrimaryUpdate {
                region,
                boot: shard.id(),
                step,
                serves,
                at,
                epoch: (record.term, record.step),
            });
            self.history.primary_updates.extend(updates);
        }
    }

    // ---- clients that follow

    /// The first surviving host and shard in a service URL.
    pub(super) fn host_of_service_url(&self, urls: &str) -> Option<(usize, usize)> {
        let (scheme, hosts) = urls.split_once("://")?;
        let alive = |(host, _): &(usize, usize)| !self.lost.contains(&self.hosts[*host].region);
        hosts.split(',').filter_map(|host| self.host_at(&format!("{scheme}://{host}"))).find(alive)
    }
}

/// The HTTP request that the CLI sends.
fn request(ask: &MoveRequest) -> (Method, String, Bytes) {
    let write = |mut write: Value, (term, step): (u64, u64)| {
        write["term"] = json!(term);
        write["step"] = json!(step);
        ("homes", Some(write))
    };
    let (what, body) = match ask {
        MoveRequest::GetRecord | MoveRequest::Verify => ("homes", None),
        MoveRequest::GetDrain => ("drain", None),
        MoveRequest::GetReceived => ("heard", None),
        MoveRequest::GetReadiness | MoveRequest::GetInventory => ("check", None),
        MoveRequest::Leave { to, seconds, seen } => {
            write(json!({ "do": "leave", "to": to, "seconds": seconds }), *seen)
        }
        MoveRequest::SetPrimary { primary, seen } => write(json!({ "do": "settle", "home": primary }), *seen),
        MoveRequest::TakeOver { primary, seen } => write(json!({ "do": "take", "home": primary }), *seen),
        MoveRequest::PutRecord(record) => ("homes", Some(json!({ "do": "learn", "record": record }))),
    };
    let path = format!("/admin/v2/meridian/geo/{what}/{}/{}", NAMESPACE.0, NAMESPACE.1);
    let method = if body.is_some() { Method::Post } else { Method::Get };
    (method, path, body.map_or_else(Bytes::new, |body| Bytes::from(body.to_string())))
}

fn decode_response(ask: &MoveRequest, response: &HttpResponse) -> MoveResponse {
    fn read<T: serde::de::DeserializeOwned>(response: &HttpResponse, make: fn(T) -> MoveResponse) -> MoveResponse {
        serde_json::from_slice(response.body.whole())
            .map_or_else(|error| MoveResponse::Rejected(error.to_string()), make)
    }
    let reason = || String::from_utf8_lossy(response.body.whole()).into_owned();
    match response.status {
        200..300 => match ask {
            MoveRequest::GetDrain => read(response, MoveResponse::Drain),
            MoveRequest::GetReceived => read(response, MoveResponse::Received),
            MoveRequest::GetReadiness | MoveRequest::GetInventory => read(response, MoveResponse::Readiness),
            _ => read(response, MoveResponse::Record),
        },
        409 => read(response, MoveResponse::Conflict),
        503 => MoveResponse::Unreachable(reason()),
        _ => MoveResponse::Rejected(reason()),
    }
}

impl World {
    /// Notes what the log of a region has when a failover has made it the primary.
    pub(super) fn record_offer(&mut self, by: ShardRef, output: &Output) {
        let Output::Region { frame: RegionFrame::Open { topic, copy: Some(offer), .. }, .. } = output else { return };
        let region = &self.regions[self.hosts[by.host].region];
        let failover = region.primary_record().copies.map(|copies| copies.failover);
        let key = (topic.to_string(), offer.tenure);
        // A later offer may end a tenure earlier, for a standby that has another history of it.
        if offer.primary != region.number || failover != Some(offer.tenure) || self.history.offers.contains_key(&key) {
            return;
        }

        let mut earlier =
            self.history.offers.iter().filter(|((own, tenure), _)| *own == key.0 && *tenure < offer.tenure);
        let has_revived_tail = earlier.any(|((_, tenure), ends)| {
            offer.ends.iter().any(|end| end.ledger.tenure() < *tenure && !has_position(ends, *end))
        });
        if has_revived_tail {
            self.apps.record_revived_tail(topic.local());
        }
        self.history.offers.insert(key, offer.ends.clone());
    }
}
