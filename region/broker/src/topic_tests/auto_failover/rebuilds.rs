//! Tests of exact copies that have lost data: regions on empty or old disks, and damaged replicas.

use super::*;
use crate::fixture::clients::earliest;
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use api::log_command::{LogOp, SalvageOp};
use base::{Position, TopicName};
use meta_api::{MetaState, Write};
use tenancy::{TenantInfo, TenantMirror};
use wire::pulsar::command_subscribe::SubType;

const WITNESS: usize = 2;

type Disks = (MetaState, managed::testing::Storage);

impl Voters {
    fn disks(&self, region: usize) -> Disks {
        (self.brokers[region].meta.clone(), self.brokers[region].storage.clone())
    }

    /// As after a start with the former certificates, and the registration of the other voters.
    fn empty_disks(&self, region: usize) -> Disks {
        let clusters = self.brokers[region].meta.iter_prefix(keys::CLUSTERS);
        let writes = clusters.map(|(key, found)| Write::Put { key: key.to_owned(), value: found.value.clone() });
        let writes = writes.chain([context::emptied::mark(&namespace())]).collect();
        let mut meta = MetaState::new();
        meta.apply(&meta_api::MetaRequest::Txn { compare: Vec::new(), writes });
        (meta, managed::testing::Storage::new(1))
    }

    fn restart_on(&mut self, region: usize, disks: Disks) {
        let broker = &mut self.brokers[region];
        (broker.meta, broker.storage) = disks;
        broker.sent.clear();
        broker.restart();
        for other in (0..self.brokers.len()).filter(|other| *other != region) {
            let down = RegionEvent::Down { region: self.names[region].clone(), reason: "restart".to_owned() };
            self.brokers[other].handle(BrokerInput::Region(down));
            self.brokers[other].sent.retain(|(to, _)| *to != self.names[region]);
            for (at, up) in [(other, region), (region, other)] {
                self.brokers[at].handle(BrokerInput::Region(RegionEvent::Up { region: self.names[up].clone() }));
            }
        }
    }

    fn wipe(&mut self, region: usize) {
        self.restart_on(region, self.empty_disks(region));
    }

    fn is_marked(&self, region: usize) -> bool {
        self.brokers[region].broker.core().emptied.contains(&namespace())
    }

    fn positions(&self, region: usize) -> Vec<Position> {
        let topics = &self.brokers[region].broker.topics;
        let Some(slot) = topics.slot_of(&TopicName::parse(TOPIC).unwrap()) else { return Vec::new() };
        let chain = topics.by_slot[&slot].path.log.chain();
        (0..chain.entries()).filter_map(|n| chain.position_at(chain.first(), n)).collect()
    }

    fn backlog(&mut self, region: usize) -> u64 {
        let Some(AdminReply::Stats(stats)) = self.brokers[region].topic_op(TopicOp::Stats).pop() else { panic!() };
        stats.subscriptions["s"].backlog.msg_backlog
    }

    fn drop_entries_to(&mut self, region: usize) {
        self.drops = Box::new(move |_, to, frame| to == region && frame.is_entry());
    }

    /// Cuts the primary off, and checks that the standby is elected with the same log and this backlog.
    fn assert_takeover(&mut self, primary: usize, standby: usize, backlog: u64) {
        let positions = self.positions(primary);
        assert_eq!(self.standby(primary, standby), Some(Standby::Eligible));
        self.isolate(primary);
        self.run(2 * TIMEOUT);
        assert_eq!(self.serving(), [standby]);
        assert_eq!((self.backlog(standby), self.positions(standby)), (backlog, positions));
    }
}

/// Both regions have three messages, and subscription `s` has acknowledged the first.
fn with_backlog(max_loss_s: Option<u32>) -> Voters {
    let mut voters = Voters::with_copies(max_loss_s);
    let regions: std::collections::BTreeSet<_> = voters.names[..WITNESS].iter().cloned().collect();
    let mirror = Some(Box::new(TenantMirror { regions: regions.clone(), ..TenantMirror::default() }));
    for broker in &mut voters.brokers[..WITNESS] {
        broker.set_tenant(&TenantInfo {
            allowed_clusters: regions.clone(),
            mirror: mirror.clone(),
            ..Default::default()
        });
        // The fixture's own clock is too early to raise the ledger IDs of a restored region.
        broker.now.wall_ms += 100_000_000_000;
    }
    voters.brokers[EAST].connect(2);
    voters.brokers[EAST].subscribe(2, earliest(2, SubType::Shared));
    assert_eq!((0..3).map(|_| voters.publish(10 * STEP)).sum::<usize>(), 3);
    voters.brokers[EAST].flow(2, 1);
    voters.brokers[EAST].ack(2, &[0], None);
    voters.brokers[EAST].close(2);
    voters.run(3 * TIMEOUT);
    assert_eq!(voters.backlog(WEST), 2);
    voters
}

#[test]
fn an_empty_standby_copies_everything_and_is_elected_again() {
    for max_loss_s in [None, Some(0)] {
        let mut voters = with_backlog(max_loss_s);
        voters.wipe(WEST);
        voters.run(8 * TIMEOUT);
        assert!(!voters.is_marked(WEST));
        // The election needs its own vote too.
        voters.assert_takeover(EAST, WEST, 2);
    }
}

#[test]
fn an_empty_primary_follows_the_deletions_that_it_was_sent_before_the_election() {
    let mut voters = with_backlog(Some(0));
    let name = TopicName::parse("persistent://acme/orders/deleted").unwrap();
    let generation = tenancy::Generation::default().after_deletion(5, 0);
    voters.brokers[EAST].put(keys::generation_key(&name), &generation);
    voters.run(TIMEOUT);
    voters.wipe(EAST);
    voters.run(8 * TIMEOUT);
    assert_eq!(voters.brokers[EAST].broker.core().directory.generations().of(&name), generation);
    assert!(!voters.is_marked(EAST));
}

#[test]
fn an_empty_primary_changes_nothing_in_its_standby_and_becomes_a_standby_itself() {
    let mut voters = with_backlog(Some(0));
    let positions = voters.positions(EAST);
    voters.wipe(EAST);
    voters.run(2 * TIMEOUT);
    assert_eq!((voters.serving(), voters.positions(WEST)), (vec![WEST], positions));
    voters.run(8 * TIMEOUT);
    voters.assert_takeover(WEST, EAST, 2);
}

#[test]
fn an_empty_standby_keeps_its_mark_until_it_has_all_entries() {
    let mut voters = with_backlog(None);
    voters.drop_entries_to(WEST);
    voters.wipe(WEST);
    voters.run(8 * TIMEOUT);
    assert!(voters.is_marked(WEST), "rebuilds I1");
    voters.heal();
    voters.run(16 * TIMEOUT);
    voters.assert_takeover(EAST, WEST, 2);
}

#[test]
fn an_empty_standby_is_rebuilt_although_the_primary_has_seen_no_disconnection() {
    let mut voters = with_backlog(None);
    let disks = voters.empty_disks(WEST);
    let west = &mut voters.brokers[WEST];
    // A third region relays its frames, and sends it these records.
    let relayed =
        [keys::tenant_key(namespace().tenant()), keys::namespace_key(&namespace()), keys::primary_key(&namespace())];
    let records = relayed.map(|key| Write::Put { value: west.meta.get(&key).unwrap().value.clone(), key });
    (west.meta, west.storage) = disks;
    west.restart();
    records.into_iter().for_each(|record| west.write(record));
    for other in [EAST, WITNESS] {
        west.handle(BrokerInput::Region(RegionEvent::Up { region: voters.names[other].clone() }));
    }
    voters.run(8 * TIMEOUT);
    voters.assert_takeover(EAST, WEST, 2);
}

#[test]
fn an_empty_standby_keeps_its_mark_until_a_majority_of_the_others_knows_of_it() {
    let mut voters = with_backlog(None);
    voters.isolate(WITNESS);
    voters.wipe(WEST);
    voters.run(8 * TIMEOUT);
    assert!(voters.is_marked(WEST) && voters.serving().is_empty(), "rebuilds I2");
    voters.heal();
    voters.run(8 * TIMEOUT);
    voters.assert_takeover(EAST, WEST, 2);
}

#[test]
fn an_empty_standby_takes_no_message_of_an_encrypted_tenant_without_a_key() {
    let mut voters = with_backlog(None);
    voters.drop_entries_to(WEST);
    voters.wipe(WEST);
    voters.run(TIMEOUT);
    let east = voters.names[EAST].clone();
    let now = voters.brokers[WEST].now.mono;
    let core = &mut voters.brokers[WEST].broker.core;
    assert_eq!(core.admit_rebuild(now, &namespace(), &east), Ok(()));

    let mut theirs = core.inventories.get(now, &namespace(), &east).unwrap();
    theirs.namespace.needs.insert(parity::Capability(parity::StateKind::Keys, "a key".to_owned()));
    core.inventories.insert(now, theirs.region, vec![theirs.namespace]);
    assert!(core.admit_rebuild(now, &namespace(), &east).unwrap_err().contains("has no key of tenant acme"));
}

#[test]
fn the_status_counts_what_an_empty_standby_had_confirmed_before_its_link_opens() {
    let unreplicated = |voters: &mut Voters| {
        let replies = voters.brokers[EAST].command(AdminCommand::Lags { after: None });
        let [AdminReply::Lags { list, .. }] = &replies[..] else { panic!("{replies:?}") };
        let (_, links) = list.iter().find(|(topic, _)| topic.to_string() == TOPIC).unwrap();
        links[0].lag.messages
    };
    let mut voters = with_backlog(None);
    assert_eq!(unreplicated(&mut voters), 0);

    voters.drops = Box::new(|_, to, frame| to == WEST && matches!(frame, RegionFrame::Open { .. }));
    voters.wipe(WEST);
    voters.run(TIMEOUT);
    assert_eq!(unreplicated(&mut voters), 3, "retention also keeps the acknowledged message");

    voters.heal();
    voters.run(16 * TIMEOUT);
    assert_eq!(unreplicated(&mut voters), 0);
}

#[test]
fn an_empty_standby_is_rebuilt_without_an_automatic_failover() {
    let mut voters = with_backlog(None);
    let record = PrimaryRecord { step: 2, auto_failover: None, ..voters.record(EAST).clone() };
    voters.brokers[EAST].put(keys::primary_key(&namespace()), &record);
    voters.wipe(WEST);
    voters.run(4 * TIMEOUT);
    assert!(!voters.is_marked(WEST));
    assert_eq!((voters.backlog(WEST), voters.positions(WEST)), (2, voters.positions(EAST)));
}

#[test]
fn a_standby_on_old_disks_is_not_elected_until_it_has_caught_up() {
    let mut voters = with_backlog(None);
    let old = voters.disks(WEST);
    assert_eq!(voters.publish(TIMEOUT), 1);
    voters.drop_entries_to(WEST);
    voters.restart_on(WEST, old);
    voters.run(TIMEOUT);
    assert_ne!(voters.standby(EAST, WEST), Some(Standby::Eligible));
    voters.heal();
    voters.run(16 * TIMEOUT);
    voters.assert_takeover(EAST, WEST, 3);
}

#[test]
fn a_primary_on_old_disks_stops_and_gets_its_messages_back_as_a_standby() {
    let mut voters = with_backlog(None);
    let old = voters.disks(EAST);
    assert_eq!(voters.publish(TIMEOUT), 1);
    let positions = voters.positions(EAST);
    voters.restart_on(EAST, old);
    voters.run(3 * TIMEOUT);
    assert!(voters.brokers[EAST].alarms.iter().any(|alarm| alarm.contains("runs on old disks")));
    assert_eq!((voters.serving(), voters.positions(WEST)), (vec![WEST], positions));
    voters.run(8 * TIMEOUT);
    voters.assert_takeover(WEST, EAST, 3);
}

#[test]
fn a_primary_whose_old_disks_lack_the_first_message_of_a_topic_stops() {
    let mut voters = Voters::with_copies(None);
    let old = voters.disks(EAST);
    assert_eq!(voters.publish(TIMEOUT), 1);
    voters.restart_on(EAST, old);
    voters.run(3 * TIMEOUT);
    assert_eq!((voters.serving(), voters.positions(WEST).len()), (vec![WEST], 1));
}

#[test]
fn a_primary_that_gets_its_own_lost_record_back_stops() {
    let mut voters = with_backlog(None);
    let old = voters.disks(EAST);
    let record = PrimaryRecord { step: 2, ..voters.record(EAST).clone() };
    voters.brokers[EAST].put(keys::primary_key(&namespace()), &record);
    voters.run(TIMEOUT);
    voters.restart_on(EAST, old);
    voters.run(10 * STEP);
    assert!(voters.is_marked(EAST));
    voters.run(10 * TIMEOUT);
    voters.assert_takeover(WEST, EAST, 2);
}

#[test]
fn a_standby_with_a_recorded_loss_is_not_elected_until_its_replica_is_rebuilt() {
    let mut voters = with_backlog(None);
    let (meta, mut storage) = voters.disks(WEST);
    let topics = &voters.brokers[WEST].broker.topics;
    let log = &topics.by_slot[&topics.slot_of(&TopicName::parse(TOPIC).unwrap()).unwrap()].path.log;
    let address = log.ledger().store().record().ledgers.last().unwrap().id;
    storage.nodes().into_iter().for_each(|node| storage.lose(node, address, 1..2));
    voters.restart_on(WEST, (meta, storage));
    voters.brokers[WEST].topic_op(TopicOp::Log(LogOp::Salvage(SalvageOp::Accept([].into()))));
    voters.run(6 * TIMEOUT);
    assert_eq!(voters.positions(WEST).len(), 2);
    let state = voters.standby(EAST, WEST).unwrap();
    assert!(state.reason().is_some_and(|reason| reason.contains(TOPIC)), "{state:?}");

    voters.brokers[WEST].topic_op(TopicOp::Delete { force: Force::Yes });
    voters.run(6 * TIMEOUT);
    voters.assert_takeover(EAST, WEST, 2);
}
