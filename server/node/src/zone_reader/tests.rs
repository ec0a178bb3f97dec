//! A reader on node 4, against scripted responses.

use super::*;
use api::io::ConnId;
use auth::Authenticator;
use base::{Position, RegionId, RegionName};
use context::BrokerOptions;
use ledger::ReplicationConfig;
use meta_api::Versioned;
use tenancy::{Authorization, BrokerDefaults};
use wire::bookie::StoredEntry;

struct Fixture {
    now: Mono,
    core: BrokerContext,
    reader: ZoneReader,
}

impl Fixture {
    /// Has references to these entries, each of whose bodies is its number, and waits for the ledger's metadata.
    fn new(entries: &[u8]) -> Self {
        let standard = BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1));
        let options = BrokerOptions { node: NodeId(4), ..standard };
        let mut core =
            BrokerContext::new(options, BrokerDefaults::standalone(), Authenticator::Off, Authorization::Off);
        core.zones = (1..).map(NodeId).zip(["a", "b", "c", "b"].map(str::to_owned)).collect();
        let mut fixture = Self { now: Mono(0), core, reader: ZoneReader::default() };
        for &entry in entries {
            let position = Position::new(LedgerId(7), entry.into());
            let checksum = crc32c::crc32c(&[entry]);
            let reference = Reference { id: entry.into(), position, length: 1, checksum, source: Default::default() };
            fixture.reader.read(fixture.now, RemoteId { conn: ConnId(1), index: 1 }, reference);
        }
        assert_eq!(fixture.wait(), ["metadata"]);
        fixture
    }

    fn wait(&mut self) -> Vec<String> {
        let mut fx = Effects::new();
        self.now = self.reader.next_deadline().unwrap();
        self.reader.on_deadline(self.now, &self.core, &mut fx);
        fx.take().into_iter().map(describe).collect()
    }

    fn respond(&mut self, response: ZoneReadResponse) -> Vec<String> {
        let id = RequestId::new(Component::ZoneReader.id(), self.reader.last_request);
        let mut fx = Effects::new();
        self.reader.handle_response(self.now, id, response, &self.core, &mut fx);
        fx.take().into_iter().map(describe).collect()
    }

    fn stored_on(&mut self, bookies: [u64; 2]) -> Vec<String> {
        let replication = ReplicationConfig::new(2, 2, 2).unwrap();
        let metadata = LedgerMetadata::new(replication, bookies.map(NodeId).into(), 0).unwrap();
        let value = serde_json::to_vec(&metadata.stored_form()).unwrap().into();
        self.respond(ZoneReadResponse::Meta(MetaResponse::Value(Some(Versioned { value, version: 1 }))))
    }

    fn entries(&mut self, entries: &[u8]) -> Vec<String> {
        let stored = |&entry: &u8| {
            let data = EntryData::new(Bytes::new(), vec![entry].into());
            StoredEntry { entry: EntryId(entry.into()), lac: EntryId::NONE, data }
        };
        self.respond(ZoneReadResponse::Bookie(ReadOutcome::Entries(entries.iter().map(stored).collect())))
    }
}

fn describe(effect: ZoneReadEffect) -> String {
    match effect {
        ZoneReadEffect::Meta { .. } => "metadata".to_owned(),
        ZoneReadEffect::Bookie { to, request: BookieRequest::Read { from, entries_max, .. }, .. } => {
            format!("read {}+{entries_max} on {}", from.0, to.0)
        }
        ZoneReadEffect::Done { reference, body: Some(body), .. } => format!("{reference} is {}", body[0]),
        ZoneReadEffect::Done { reference, body: None, .. } => format!("{reference} failed"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn nearby_entries_share_a_read_and_an_idle_queue_is_dropped() {
    let mut fixture = Fixture::new(&[1, 3, 4, 80]);
    assert_eq!(fixture.stored_on([1, 2]), ["read 1+4 on 2"]);
    assert_eq!(fixture.entries(&[1, 2, 3]), ["1 is 1", "3 is 3", "read 4+1 on 2"]);
    assert_eq!(fixture.entries(&[4]), ["4 is 4", "read 80+1 on 2"]);
    assert_eq!(fixture.entries(&[80]), ["80 is 80"]);
    assert!(fixture.wait().is_empty() && fixture.reader.queues.is_empty());
}

#[test]
fn the_own_bookie_comes_first_and_no_other_zone_is_read() {
    assert_eq!(Fixture::new(&[1]).stored_on([2, 4]), ["read 1+1 on 4"]);
    assert_eq!(Fixture::new(&[1]).stored_on([1, 3]), ["1 failed"], "I3");
}

#[test]
fn a_different_body_is_not_returned() {
    let mut fixture = Fixture::new(&[1, 2, 3]);
    fixture.stored_on([1, 2]);
    assert_eq!(fixture.entries(&[1, 9, 3]), ["1 is 1", "2 failed", "3 failed"], "I2");
    assert_eq!(fixture.reader.stats, ZoneReadStats { read_bytes: 1, fallback_bytes: 2 });
}

#[test]
fn a_lagging_bookie_is_read_again_and_a_silent_one_times_out() {
    let mut fixture = Fixture::new(&[1]);
    fixture.stored_on([1, 2]);
    assert!(fixture.respond(ZoneReadResponse::Bookie(ReadOutcome::NoSuchEntry)).is_empty());
    assert_eq!(fixture.wait(), ["read 1+1 on 2"]);
    assert_eq!(fixture.wait(), ["1 failed"]);
    assert_eq!(fixture.now, Mono(0) + READ_TIMEOUT, "I1");
    assert!(fixture.reader.requests.is_empty() && fixture.reader.next_deadline().is_none());
}
