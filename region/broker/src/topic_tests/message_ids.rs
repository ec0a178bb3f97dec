//! Tests of message ids for consumers and readers that move between east (region 1) and west (region 2).

use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::clients::named;
use api::admin_command::{AdminReply, Force, TopicOp};
use base::{NamespaceName, Position, SubscriptionName};
use tenancy::{PrimaryAuthor, PrimaryRecord, PrimaryTransition, keys};
use wire::commands::{message_id, position};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    CommandAck, CommandGetLastMessageId, CommandRedeliverUnacknowledgedMessages, CommandSeek, CommandSubscribe,
    KeyValue, MessageIdData,
};

/// One consumer object of a stock client. Across connections it discards ids at or below its cumulative acknowledgement.
pub(super) struct Client {
    subscribe: CommandSubscribe,
    region: usize,
    pub(super) conn: u64,
    discards_up_to: Position,
    pub(super) received: Vec<Position>,
}

impl Client {
    fn new(conn: u64, subscribe: CommandSubscribe) -> Self {
        Self { subscribe, region: EAST, conn, discards_up_to: Position::EARLIEST, received: Vec::new() }
    }

    pub(super) fn consumer(kind: SubType, replicated: bool) -> Self {
        let subscribe = CommandSubscribe {
            sub_type: kind as i32,
            initial_position: Some(InitialPosition::Earliest as i32),
            replicate_subscription_state: Some(replicated),
            ..CommandSubscribe::default()
        };
        Self::new(100, subscribe)
    }

    /// An Exclusive consumer that a standby serves too.
    pub(super) fn served_everywhere() -> Self {
        let mut client = Self::consumer(SubType::Exclusive, true);
        let property = KeyValue { key: "meridian.served".to_owned(), value: "everywhere".to_owned() };
        client.subscribe.metadata = vec![property];
        client
    }

    /// A reader that starts after `start`, and discards ids up to it as the Go client does.
    pub(super) fn reader(start: Position) -> Self {
        let subscription = "reader".to_owned();
        let start_message_id = Some(message_id(start));
        let subscribe = CommandSubscribe { subscription, durable: Some(false), start_message_id, ..Default::default() };
        Self { discards_up_to: start, ..Self::new(200, subscribe) }
    }

    pub(super) fn connect(&mut self, regions: &mut Regions, at: usize) {
        regions.brokers[self.region].close(self.conn);
        self.region = at;
        self.conn += 1;
        regions.brokers[at].connect(self.conn);
        regions.brokers[at].subscribe(self.conn, self.subscribe.clone());
        regions.brokers[at].flow(self.conn, 1_000);
        regions.settle();
    }

    /// What the application gets. A consumer that the broker has closed connects again.
    pub(super) fn receive(&mut self, regions: &mut Regions) -> Vec<String> {
        let mut texts = Vec::new();
        for line in regions.brokers[self.region].lines(self.conn) {
            if let ["message", _, "at", entry, text, ..] = line.split(' ').collect::<Vec<_>>()[..] {
                let id = position(&regions.brokers[self.region].id(entry.parse().unwrap()));
                let is_of_later_tenure =
                    link::cursors::decode_id(id).1.ledger.tenure() >= base::Tenure::FIRST_AFTER_MOVE;
                assert!(is_of_later_tenure || (id.ledger.0 < 1 << 53 && id.entry.0 < 1 << 53), "{id}");
                if id > self.discards_up_to {
                    self.received.push(id);
                    texts.push(text.to_owned());
                }
            } else if line == "close consumer 1" {
                self.connect(regions, self.region);
                texts.extend(self.receive(regions));
            }
        }
        texts
    }

    fn ack(&mut self, regions: &mut Regions, kind: AckType, id: Position) {
        if kind == AckType::Cumulative {
            self.discards_up_to = id;
        }
        let message_id = vec![message_id(id)];
        let ack = CommandAck { consumer_id: 1, ack_type: kind as i32, message_id, ..CommandAck::default() };
        regions.brokers[self.region].send_command(self.conn, ack);
        regions.settle();
    }

    /// Receives, and acknowledges cumulatively all but the last `keep` messages.
    pub(super) fn process(&mut self, regions: &mut Regions, keep: usize) -> Vec<String> {
        let texts = self.receive(regions);
        if texts.len() > keep {
            self.ack(regions, AckType::Cumulative, self.received[self.received.len() - 1 - keep]);
        }
        texts
    }

    /// Seeks to just after `id`.
    fn seek(&mut self, regions: &mut Regions, id: Position) {
        let seek =
            CommandSeek { consumer_id: 1, request_id: 9, message_id: Some(message_id(id)), ..Default::default() };
        regions.brokers[self.region].send_command(self.conn, seek);
        self.discards_up_to = id;
    }

    fn last_message_id(&self, regions: &mut Regions) -> Position {
        regions.brokers[self.region].send_command(self.conn, CommandGetLastMessageId { consumer_id: 1, request_id: 8 });
        let said = regions.brokers[self.region].take_commands(self.conn);
        let [Command::GetLastMessageIdResponse(response)] = &said[..] else { panic!("{said:?}") };
        position(&response.last_message_id)
    }
}

/// Publishes, and returns the ids in the receipts.
fn publish(regions: &mut Regions, at: usize, texts: &[&str]) -> Vec<Position> {
    regions.brokers[at].take_commands(1);
    regions.publish(at, texts);
    let receipts = regions.brokers[at].take_commands(1).into_iter().filter_map(|command| match command {
        Command::SendReceipt(receipt) => receipt.message_id.as_ref().map(position),
        _ => None,
    });
    receipts.collect()
}

/// Long enough for a link to reopen, and for regions to exchange where they store each other's entries.
fn converge(regions: &mut Regions) {
    (0..4).for_each(|_| regions.settle());
}

/// A consumer that has acknowledged "a" in west and has moved to east, where it has received "b" and "c".
fn moved_to_east(regions: &mut Regions) -> Client {
    let mut client = Client::consumer(SubType::Exclusive, true);
    client.connect(regions, WEST);
    regions.publish(WEST, &["a", "b", "c"]);
    assert_eq!(client.process(regions, 2), ["a", "b", "c"]);
    client.connect(regions, EAST);
    assert_eq!(client.receive(regions), ["b", "c"]);
    client
}

#[test]
fn a_cumulative_consumer_gets_the_backlog_and_new_messages_after_every_move() {
    for kind in [SubType::Exclusive, SubType::Failover] {
        let mut regions = Regions::new();
        let mut client = Client::consumer(kind, true);
        client.connect(&mut regions, EAST);
        regions.publish(EAST, &["backlog"]);
        assert_eq!(client.receive(&mut regions), ["backlog"]);
        for at in [WEST, EAST].repeat(20) {
            client.connect(&mut regions, at);
            regions.publish(at, &["new", "backlog"]);
            assert_eq!(client.process(&mut regions, 1), ["backlog", "new", "backlog"], "id_claims I3");
            assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (1, 1));
        }
        assert!(client.received.is_sorted_by(|a, b| a < b));
        assert!(regions.brokers.iter().all(|broker| broker.alarms.is_empty() && broker.sent.is_empty()));
    }
}

#[test]
fn ids_keep_growing_when_the_topic_is_deleted_everywhere_and_created_again() {
    let mut regions = Regions::new();
    let mut client = moved_to_east(&mut regions);
    client.ack(&mut regions, AckType::Cumulative, *client.received.last().unwrap());
    for at in [WEST, EAST] {
        assert!(matches!(regions.brokers[at].topic_op(TopicOp::Delete { force: Force::Yes })[..], [AdminReply::Done]));
    }
    client.connect(&mut regions, EAST);
    regions.brokers[EAST].produce(1, named(2, "p"));
    regions.publish(EAST, &["new"]);
    assert_eq!(client.receive(&mut regions), ["new"]);
}

#[test]
fn ids_equal_receipts_until_a_cumulative_consumer_moves_to_a_lower_region() {
    let mut regions = Regions::new();
    let mut client = Client::consumer(SubType::Exclusive, true);
    let mut shared = Client::consumer(SubType::Shared, true);
    shared.conn = 300;
    shared.subscribe.subscription = "shared".to_owned();
    for (at, is_plain) in [(EAST, true), (WEST, true), (EAST, false)] {
        client.connect(&mut regions, at);
        shared.connect(&mut regions, at);
        let receipt = publish(&mut regions, at, &["m"])[0];
        assert_eq!((client.process(&mut regions, 0).len(), shared.receive(&mut regions).len()), (1, 1));
        assert_eq!((client.received.last() == Some(&receipt), shared.received.last()), (is_plain, Some(&receipt)));
        shared.ack(&mut regions, AckType::Individual, receipt);
    }
}

#[test]
fn the_generation_is_stored_before_it_is_used_and_survives_a_restart() {
    let mut regions = Regions::new();
    let mut client = Client::consumer(SubType::Exclusive, true);
    client.connect(&mut regions, WEST);
    regions.publish(WEST, &["a", "b", "c"]);
    client.process(&mut regions, 2);
    regions.cut();
    regions.brokers[EAST].hold_meta = true;
    client.connect(&mut regions, EAST);
    assert!(client.receive(&mut regions).is_empty(), "id_claims I1");
    regions.brokers[EAST].release_meta();
    assert_eq!(client.process(&mut regions, 1), ["b", "c"]);
    let before = client.received.last().copied();
    regions.brokers[EAST].restart();
    client.connect(&mut regions, EAST);
    assert_eq!(client.receive(&mut regions), ["c"]);
    assert_eq!(client.received.last().copied(), before);
}

#[test]
fn a_failover_passes_ids_that_were_never_announced_and_late_messages_follow() {
    let mut regions = Regions::new();
    let mut client = Client::consumer(SubType::Exclusive, true);
    regions.publish(WEST, &["a"]);
    regions.cut();
    client.connect(&mut regions, WEST);
    assert_eq!(client.process(&mut regions, 0), ["a"]);
    regions.brokers[WEST].close(client.conn);
    regions.publish(WEST, &["late"]);
    let writer_number = regions.brokers[EAST].broker.core().options.region;
    let stamp =
        PrimaryAuthor { writer: region(EAST), writer_number, by: None, now_ms: regions.brokers[EAST].now.wall_ms };
    let record =
        PrimaryRecord::default().apply(PrimaryTransition::Failover { home: region(EAST) }, None, stamp).unwrap();
    regions.brokers[EAST].put(keys::primary_key(&NamespaceName::parse("acme/orders").unwrap()), &record);
    client.connect(&mut regions, EAST);
    regions.publish(EAST, &["b"]);
    assert_eq!(client.process(&mut regions, 0), ["a", "b"]);
    regions.connect();
    converge(&mut regions);
    assert_eq!(client.process(&mut regions, 0), ["late"]);
}

#[test]
fn a_consumer_that_outran_the_claim_is_reconnected_and_loses_nothing() {
    let mut regions = Regions::new();
    let mut client = Client::consumer(SubType::Exclusive, true);
    client.connect(&mut regions, EAST);
    regions.publish(EAST, &["a"]);
    regions.cut();
    client.connect(&mut regions, WEST);
    assert_eq!(client.process(&mut regions, 0), ["a"]);
    client.connect(&mut regions, EAST);
    regions.publish(EAST, &["b"]);
    assert!(client.receive(&mut regions).is_empty(), "east cannot know yet");
    regions.connect();
    converge(&mut regions);
    regions.publish(EAST, &["c"]);
    assert_eq!(client.process(&mut regions, 0), ["b", "c"], "id_claims I2");
}

#[test]
fn consumers_in_both_regions_at_once_do_not_disconnect_each_other() {
    let mut regions = Regions::new();
    let mut clients = [EAST, WEST].map(|at| Client { region: at, ..Client::consumer(SubType::Exclusive, true) });
    for at in [EAST, WEST, EAST, WEST] {
        clients[at].connect(&mut regions, at);
        converge(&mut regions);
        let other = regions.brokers[1 - at].lines(clients[1 - at].conn);
        assert!(!other.contains(&"close consumer 1".to_owned()), "{other:?}");
    }
}

#[test]
fn a_subscription_that_is_replicated_while_its_consumer_runs_claims_its_ids() {
    let mut regions = Regions::new();
    let mut client = Client::consumer(SubType::Exclusive, false);
    client.connect(&mut regions, WEST);
    let op = TopicOp::SetReplicated { name: SubscriptionName::parse("s").unwrap(), on: true };
    assert!(matches!(regions.brokers[WEST].topic_op(op)[..], [AdminReply::Done]));
    regions.publish(WEST, &["a", "b"]);
    assert_eq!(client.process(&mut regions, 1), ["a", "b"]);
    client.connect(&mut regions, EAST);
    assert_eq!(client.receive(&mut regions), ["b"]);
}

#[test]
fn an_id_of_a_higher_generation_names_its_message_in_both_regions() {
    let mut regions = Regions::new();
    let mut client = moved_to_east(&mut regions);
    let [.., b, c] = client.received[..] else { panic!("{:?}", client.received) };
    assert_eq!(client.last_message_id(&mut regions), c);
    converge(&mut regions);
    for at in [EAST, WEST] {
        let replies = regions.brokers[at].topic_op(TopicOp::Entry { position: b });
        assert!(matches!(&replies[..], [AdminReply::Entry(found)] if found.position.entry.0 == 1), "{replies:?}");
        let mut reader = Client::reader(b);
        reader.connect(&mut regions, at);
        assert_eq!(reader.receive(&mut regions), ["c"]);
        regions.brokers[at].close(reader.conn);
    }
    client.connect(&mut regions, WEST);
    client.ack(&mut regions, AckType::Cumulative, b);
    assert_eq!(regions.backlog(WEST), 1, "foreign_ids I2");
    client.ack(&mut regions, AckType::Individual, c);
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (0, 0));
}

#[test]
fn readers_and_seeks_continue_exactly_after_an_id_of_the_other_region() {
    for (from, to) in [(EAST, WEST), (WEST, EAST)] {
        let mut regions = Regions::new();
        let ids = publish(&mut regions, from, &["a", "b", "c", "d"]);
        regions.cut();
        let mut reader = Client::reader(ids[1]);
        reader.connect(&mut regions, to);
        assert_eq!(reader.receive(&mut regions), ["c", "d"], "foreign_ids I3");
        let mut at_end = Client { conn: 400, ..Client::reader(ids[3]) };
        at_end.subscribe.subscription = "at-end".to_owned();
        at_end.connect(&mut regions, to);
        assert_eq!((at_end.receive(&mut regions).len(), at_end.last_message_id(&mut regions)), (0, ids[3]));

        let mut client = Client::consumer(SubType::Exclusive, false);
        client.connect(&mut regions, to);
        client.receive(&mut regions);
        client.seek(&mut regions, ids[1]);
        assert_eq!(client.process(&mut regions, 1), ["c", "d"], "foreign_ids I3");
        regions.brokers[to].restart();
        client.connect(&mut regions, to);
        assert_eq!(client.receive(&mut regions), ["d"]);
    }
}

#[test]
fn a_reader_that_moves_back_and_forth_gets_each_message_once() {
    let mut regions = Regions::new();
    let mut last = publish(&mut regions, WEST, &["first"])[0];
    for at in [EAST, WEST, WEST, EAST, EAST, WEST] {
        regions.publish(1 - at, &["there"]);
        converge(&mut regions);
        let mut reader = Client::reader(last);
        reader.connect(&mut regions, at);
        regions.publish(at, &["here"]);
        assert_eq!(reader.receive(&mut regions), ["there", "here"]);
        regions.brokers[at].close(reader.conn);
        last = reader.received[1];
    }
}

#[test]
fn a_seek_into_a_batch_skips_nothing_of_an_entry_that_comes_earlier_in_this_region() {
    let mut regions = Regions::new();
    regions.cut();
    regions.publish(WEST, &["w"]);
    let id = publish(&mut regions, EAST, &["e"])[0];
    regions.connect();
    converge(&mut regions);
    let mut client = Client::consumer(SubType::Exclusive, false);
    client.connect(&mut regions, WEST);
    client.receive(&mut regions);
    let message_id = Some(MessageIdData { ack_set: vec![0b10], ..message_id(id) });
    regions.brokers[WEST]
        .send_command(client.conn, CommandSeek { consumer_id: 1, request_id: 9, message_id, ..Default::default() });
    assert_eq!(client.receive(&mut regions), ["w", "e"], "foreign_ids I1");
}

#[test]
fn a_shared_consumer_gets_again_what_it_returns_by_an_id_of_a_higher_generation() {
    let mut regions = Regions::new();
    let ids = publish(&mut regions, WEST, &["a", "b", "c"]);
    let mut client = Client::consumer(SubType::Shared, false);
    client.connect(&mut regions, EAST);
    client.receive(&mut regions);
    client.seek(&mut regions, ids[0]);
    assert_eq!(client.receive(&mut regions), ["b", "c"]);
    let message_ids = client.received.last().copied().map(message_id).into_iter().collect();
    let redeliver = CommandRedeliverUnacknowledgedMessages { consumer_id: 1, message_ids, ..Default::default() };
    regions.brokers[EAST].send_command(client.conn, redeliver);
    assert_eq!(client.receive(&mut regions), ["c"]);
}
