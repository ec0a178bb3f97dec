//! Answers of the metadata that come after the changes that followed them.

use super::*;
use wire::payload::build_body;
use wire::pulsar::{CommandSend, MessageMetadata};

/// A client sends a message, which no bookie answers for.
fn publish(bed: &mut Bed) {
    bed.connect();
    bed.frame(CommandProducer {
        topic: topic().to_string(),
        producer_id: 1,
        request_id: 6,
        producer_name: Some("p".to_owned()),
        ..CommandProducer::default()
    });
    let metadata = MessageMetadata { producer_name: "p".to_owned(), ..MessageMetadata::default() };
    let send = CommandSend { producer_id: 1, ..CommandSend::default() };
    let command = encode_command(&send.into()).slice(8..);
    let frame = RawFrame { command, payload: Some(build_body(&metadata, b"m")) };
    bed.hear(BrokerInput::Client(ClientInput::Frames { conn: CONN, frames: vec![frame] }));
}

#[test]
fn i3_an_answer_that_comes_late_gives_up_no_bundle_whose_topics_still_close() {
    let mut bed = Bed::new(true);
    bed.give(1);
    let bundle = bed.broker.core().bundle_of(&topic()).unwrap();
    bed.slow = Some(Vec::new());
    bed.ask(AdminCommand::UnloadBundle { namespace: bundle.0.clone(), bundle: bundle.1 });
    let mut late = bed.slow.take().unwrap();
    bed.hear(late.pop().unwrap()); // The change; the answer itself comes at the end.
    assert_eq!(bed.owner(), Owner::Nobody);
    // It comes back, and is to leave again.
    bed.give(1);
    bed.ask(create());
    publish(&mut bed);
    let wish = bed.broker.core().cluster.view().unwrap().move_bundle(&bundle, NodeId(2)).unwrap();
    let (_, events) = bed.store.apply(&wish);
    bed.hear(BrokerInput::MetaEvents(events));
    assert_eq!(bed.broker.stats(NOW).topics, 1, "a message of the topic is not stored yet");
    bed.hear(late.pop().unwrap());
    assert!(bed.store.get(&keys::owner_key(&bundle.0, bundle.1)).is_some(), "I3");
}

/// Hands the first answer in that waits, and what is asked because of it, until all is answered.
fn answer_all(bed: &mut Bed, mut late: Vec<BrokerInput>) {
    while !late.is_empty() {
        late.into_iter().for_each(|input| bed.hear(input));
        late = bed.slow.replace(Vec::new()).unwrap_or_default();
    }
    bed.slow = None;
}

#[test]
fn i7_no_topic_is_loaded_between_the_questions_of_a_division_when_the_node_was_cut_off_meanwhile() {
    let mut bed = Bed::new(true);
    bed.give(1);
    bed.slow = Some(Vec::new());
    assert!(split(&mut bed).is_empty());
    let late = bed.slow.replace(Vec::new()).unwrap();
    for apart in [true, false] {
        bed.broker.set_apart(NOW, apart);
        bed.settle();
    }
    bed.ask(create());
    assert_eq!(bed.broker.stats(NOW).topics, 0, "I7");
    answer_all(&mut bed, late);
    assert!(matches!(bed.replies[..], [AdminReply::Done]), "I8: {:?}", bed.replies);
}

#[test]
fn i7_a_bundle_that_is_given_to_this_node_while_it_is_divided_serves_when_the_parts_are_known() {
    let mut bed = Bed::new(true);
    bed.connect();
    bed.slow = Some(Vec::new());
    assert!(split(&mut bed).is_empty());
    let late = bed.slow.replace(Vec::new()).unwrap();
    bed.give(1);
    look_up(&mut bed);
    bed.ask(create());
    assert_eq!(bed.broker.stats(NOW).topics, 0, "I7");
    answer_all(&mut bed, late);
    assert!(matches!(bed.replies[..], [AdminReply::Done]), "I8: {:?}", bed.replies);
    let [Command::LookupTopicResponse(found)] = &bed.answers[..] else { panic!("{:?}", bed.answers) };
    assert!(found.broker_service_url.is_some(), "{found:?}");
}

#[test]
fn bundles_that_are_assigned_at_once_go_to_several_nodes() {
    let mut bed = Bed::new(true);
    let topics = (0..100).map(|number| TopicName::parse(&format!("t{number}")).unwrap());
    let by_bundle: std::collections::BTreeMap<_, _> =
        topics.map(|topic| (bed.broker.core().bundle_of(&topic).unwrap(), topic)).collect();
    bed.slow = Some(Vec::new());
    by_bundle.values().for_each(|topic| drop(bed.ask(AdminCommand::FindOwner { topic: topic.clone() })));
    assert!(bed.broker.bundles.is_assigning_many());
    let late = bed.slow.replace(Vec::new()).unwrap();
    answer_all(&mut bed, late);
    let theirs = by_bundle.values().filter(|topic| bed.broker.core().owner_of(topic) == Owner::By(NodeId(2)));
    assert_eq!((theirs.count(), by_bundle.len()), (2, 4));
}
