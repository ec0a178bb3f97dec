//! Mutated frames, and clients that hold on to memory.

use super::*;
use crate::queues::Value;
use amq_protocol::protocol::{confirm, exchange, tx};
use base::Rng;

fn valid_commands() -> Vec<Vec<u8>> {
    let headers = vec![("CC".into(), Value::Array(vec!["q".into(), Value::Table(vec![("n".into(), Value::I64(1))])]))];
    let message = Message { headers, ttl_ms: Some(9), priority: Some(1), timestamp_ms: Some(0), ..Message::default() };
    vec![
        declare("r"),
        publish("q", 3),
        publish_message("r", &message),
        command!(1, Exchange, exchange::Declare, exchange = short("e"), kind = short("topic")),
        command!(1, Queue, queue::Bind, exchange = short("amq.topic"), routing_key = short("#.*")),
        command!(1, Queue, queue::Purge),
        command!(1, Queue, queue::Delete, queue = short("r")),
        command!(1, Basic, basic::Qos, prefetch_count = 1),
        command!(1, Basic, basic::Consume, consumer_tag = short("c")),
        command!(1, Basic, basic::Cancel, consumer_tag = short("c")),
        command!(1, Basic, basic::Get),
        command!(1, Basic, basic::Ack, multiple = true),
        command!(1, Basic, basic::Nack, multiple = true, requeue = true),
        command!(1, Confirm, confirm::Select),
        [command!(1, Tx, tx::Select), command!(1, Tx, tx::Commit)].concat(),
        [command!(1, Channel, channel::Close), command!(1, Channel, channel::Open), declare("q")].concat(),
    ]
}

fn mutate(bytes: &mut [u8], rng: &mut Rng) {
    for _ in 0..rng.below(3) {
        let choices = [0, 1, 255, rng.next_u64() as u8];
        bytes[rng.below(bytes.len() as u64) as usize] = *rng.pick(&choices).unwrap();
    }
}

#[test]
fn mutated_frames_harm_no_other_client() {
    let commands = valid_commands();
    for seed in 0..2000 {
        let (mut host, client) = start(seed);
        let other = connect(&mut host);
        let mut rng = Rng::new(seed);
        let mut hello = greeting("PLAIN", b"\0guest\0guest", "/");
        mutate(&mut hello, &mut rng);
        _ = host.connect(crate::handshake(false), &hello);
        let mut input: Vec<u8> = (0..12).flat_map(|_| rng.pick(&commands).unwrap().clone()).collect();
        mutate(&mut input, &mut rng);
        input.chunks(rng.range(1, 200) as usize).for_each(|chunk| host.send(client, chunk));
        host.detach(client);
        call(&mut host, client, &[]);
        assert!(host.client(client).is_closed, "seed {seed}");
        let output = call(&mut host, other, &[declare("own"), publish("own", 1), command!(1, Basic, basic::Get)]);
        assert_eq!((output.close_code(), output.messages.len()), (None, 1), "seed {seed}");
    }
}

#[test]
fn transactions_and_partial_messages_are_bounded() {
    let (mut host, client) = start(1);
    let output = call(&mut host, client, &[command!(1, Tx, tx::Select), publish("q", 4 << 20).repeat(18)]);
    assert_eq!(output.close_code(), Some(506));

    let client = connect(&mut host);
    let message = Message { body: vec![0; 4 << 20].into(), ..Message::default() };
    let partial = |number| {
        let mut out = [command!(number, Channel, channel::Open), command!(number, Basic, basic::Publish)].concat();
        frame::put_content(&mut out, number, &message, 1024 + frame::OVERHEAD);
        out.truncate(out.len() - 1024 - frame::OVERHEAD);
        out
    };
    assert_eq!(call(&mut host, client, &Vec::from_iter((2..20).map(partial))).close_code(), Some(506));
}

#[test]
fn gets_wait_for_a_client_that_does_not_read() {
    let (mut host, client) = start(1);
    let get = command!(1, Basic, basic::Get);
    host.send(client, &[publish("q", 300 << 10).repeat(3), get.repeat(20_000)].concat());
    for _ in 0..3 {
        assert_eq!(call(&mut host, client, &[]).messages.len(), 1);
        assert!(host.client(client).is_paused);
    }
}

#[test]
fn a_client_that_leaves_behind_a_waiting_get_releases_its_messages() {
    let (mut host, client) = start(1);
    host.send(client, &[publish("q", 300 << 10), command!(1, Basic, basic::Get).repeat(20_000)].concat());
    host.detach(client);
    host.settle();
    host.elapse(std::time::Duration::from_secs(60));
    let other = connect(&mut host);
    assert_eq!(call(&mut host, other, &[command!(1, Basic, basic::Get)]).messages.len(), 1);
}
