//! BBR tests on a simulated bottleneck link with a router queue, in steps of 0.1 ms.

use super::*;
use base::Rng;
use std::collections::VecDeque;

const PACKET: u64 = 1_200;

/// An arbitrary start time.
fn start() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// The path that all senders share.
#[derive(Clone, Copy)]
struct Bottleneck {
    bytes_per_s: u64,
    round_trip: Duration,
    /// The router's queue capacity; more is dropped.
    queue: Duration,
    loss_per_mille: u64,
}

enum Controller {
    Bbr(Box<Bbr>),
    /// Grows until packets are lost, like most TCP flows.
    LossBased {
        window: f64,
        cut: Instant,
    },
}

struct Sender {
    controller: Controller,
    in_flight: u64,
    next: Instant,
    /// Per packet in flight: ack time, send time, whether it is lost.
    packets: VecDeque<(Instant, Instant, bool)>,
    delivered: u64,
    longest: Duration,
}

impl Sender {
    fn new(controller: Controller, now: Instant) -> Self {
        let packets = VecDeque::new();
        Self { controller, in_flight: 0, next: now, packets, delivered: 0, longest: Duration::ZERO }
    }

    fn window(&self) -> u64 {
        match &self.controller {
            Controller::Bbr(bbr) => bbr.window(),
            Controller::LossBased { window, .. } => *window as u64,
        }
    }

    fn send(&mut self, now: Instant, link: Bottleneck, free: &mut Instant, rng: &mut Rng) {
        while self.next <= now && self.in_flight + PACKET < self.window() {
            let start = now.max(*free);
            let is_dropped = start - now > link.queue;
            if !is_dropped {
                *free = start + Duration::from_nanos(PACKET * 1_000_000_000 / link.bytes_per_s);
            }
            let is_lost = is_dropped || rng.below(1_000) < link.loss_per_mille;
            self.packets.push_back((*free + link.round_trip, now, is_lost));
            self.in_flight += PACKET;
            // As quinn paces.
            self.next += link.round_trip.mul_f64(PACKET as f64 / self.window() as f64 / 1.25);
        }
    }

    fn process_acks(&mut self, now: Instant, counts: bool) {
        while let Some((_, sent, is_lost)) = self.packets.pop_front_if(|(due, ..)| *due <= now) {
            self.in_flight -= PACKET;
            match &mut self.controller {
                Controller::Bbr(bbr) => {
                    if !is_lost {
                        bbr.record_ack(now, sent, PACKET, false);
                    }
                    bbr.end_acks(now);
                }
                Controller::LossBased { window, cut } if is_lost && sent > *cut => {
                    *window *= 0.7;
                    *cut = now;
                }
                Controller::LossBased { window, .. } => *window += 3.0 * (PACKET * PACKET) as f64 / *window,
            }
            if !is_lost && counts {
                self.delivered += PACKET;
                self.longest = self.longest.max(now - sent);
            }
        }
    }
}

/// What each sender got per second in the second half, and its longest round trip then.
fn run(link: Bottleneck, others: usize, seconds: u64) -> Vec<(u64, Duration)> {
    let start = start();
    let half = start + Duration::from_secs(seconds) / 2;
    let mut senders = vec![Sender::new(Controller::Bbr(Box::new(Bbr::new(start, 1_200))), start)];
    let window = (link.bytes_per_s / 20) as f64;
    senders.extend((0..others).map(|_| Sender::new(Controller::LossBased { window, cut: start }, start)));
    let mut now = start;
    let mut free = start;
    let mut rng = Rng::new(1);
    while now < start + Duration::from_secs(seconds) {
        for sender in &mut senders {
            sender.send(now, link, &mut free, &mut rng);
            sender.process_acks(now, now > half);
        }
        now += Duration::from_micros(100);
        senders.iter_mut().for_each(|sender| sender.next = sender.next.max(now - Duration::from_millis(2)));
    }
    senders.iter().map(|sender| (sender.delivered * 2 / seconds, sender.longest)).collect()
}

fn bottleneck(bytes_per_s: u64, ms: u64, loss_per_mille: u64) -> Bottleneck {
    let queue = Duration::from_millis(100);
    Bottleneck { bytes_per_s, round_trip: Duration::from_millis(ms), queue, loss_per_mille }
}

#[test]
fn the_link_is_busy_and_its_queue_short_with_and_without_loss() {
    for (bytes_per_s, ms) in [(1_000_000, 100), (10_000_000, 20), (5_000_000, 2)] {
        for loss_per_mille in [0, 20] {
            let link = bottleneck(bytes_per_s, ms, loss_per_mille);
            let (rate, longest) = run(link, 0, 20)[0];
            assert!(
                rate >= bytes_per_s * 85 / 100,
                "{rate} of {bytes_per_s}, {ms} ms, {loss_per_mille} per mille lost"
            );
            let most = link.round_trip * 13 / 10 + Duration::from_millis(10);
            assert!(longest <= most, "{longest:?} over {ms} ms, {loss_per_mille} per mille lost");
        }
    }
}

#[test]
fn the_link_is_shared_with_a_loss_based_flow() {
    let shares = run(bottleneck(2_500_000, 100, 0), 1, 60);
    assert!((700_000..1_900_000).contains(&shares[0].0), "{shares:?}");
}

#[test]
fn i1_a_dead_path_leaves_room_for_a_few_packets() {
    let mut bbr = Bbr::new(start(), 1_200);
    bbr.reset();
    assert_eq!(bbr.window(), WINDOW_PACKETS_MIN * 1_200);
}

#[test]
fn i2_a_sender_with_little_to_send_forgets_no_rate() {
    let start = start();
    let mut bbr = Bbr::new(start, 1_200);
    let mut now = start;
    for packets in [40, 80, 160, 320, 320, 320, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1] {
        let sent = now;
        now += Duration::from_millis(100);
        (0..packets).for_each(|_| bbr.record_ack(now, sent, PACKET, packets == 1));
        bbr.end_acks(now);
    }
    assert!(bbr.rate() >= 3_000_000, "{}", bbr.rate());
}
