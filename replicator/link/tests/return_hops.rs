//! Responses that return via the relay of a request, in a full mesh of three regions.

use crate::net::name;
use link::{RelayEffect, RelayRouter};
use std::collections::VecDeque;
use wire::region::RegionFrame;

const EAST: usize = 0;
const WEST: usize = 1;
const NORTH: usize = 2;

/// A frame on its way from one region to a neighbour.
struct InFlight {
    from: usize,
    to: usize,
    frame: RegionFrame,
}

struct Mesh([RelayRouter; 3]);

fn index_of(region: &base::RegionName) -> usize {
    (0..3).find(|index| name(*index) == *region).expect("a region of the mesh")
}

impl Mesh {
    fn new() -> Self {
        let mut mesh = Self([EAST, WEST, NORTH].map(|index| RelayRouter::new(name(index))));
        for (one, two) in [(EAST, WEST), (EAST, NORTH), (WEST, NORTH)] {
            mesh.connect(one, two);
        }
        mesh
    }

    fn connect(&mut self, one: usize, two: usize) {
        let mut first = Vec::new();
        let mut second = Vec::new();
        self.0[one].handle_up(name(two), &mut first);
        self.0[two].handle_up(name(one), &mut second);
        self.execute(one, first);
        self.execute(two, second);
    }

    /// Only `at` notices that its connection to `other` has ended.
    fn notice_cut(&mut self, at: usize, other: usize) {
        let mut effects = Vec::new();
        self.0[at].handle_down(&name(other), "cut", &mut effects);
        self.execute(at, effects);
    }

    /// Delivers frames until none is left. Returns the regions that they passed, or `None` if none reached a region's user.
    fn execute(&mut self, at: usize, effects: Vec<RelayEffect>) -> Option<Vec<usize>> {
        let mut path = Vec::new();
        let mut has_arrived = false;
        let mut pending: VecDeque<_> = effects.into_iter().map(|effect| (at, effect)).collect();
        while let Some((from, effect)) = pending.pop_front() {
            match effect {
                RelayEffect::Send { to, frame, .. } => {
                    let to = index_of(&to);
                    let mut effects = Vec::new();
                    self.0[to].handle_frame(name(from), frame, &mut effects);
                    path.push(to);
                    pending.extend(effects.into_iter().map(|effect| (to, effect)));
                }
                RelayEffect::Frame { .. } => has_arrived = true,
                RelayEffect::Up { .. } | RelayEffect::Down { .. } => (),
            }
        }
        has_arrived.then_some(path)
    }

    fn begin_send(&mut self, from: usize, to: usize) -> InFlight {
        let frame = RegionFrame::Rewind { link: 1, watermark: None };
        let (next, _, frame) = self.0[from].send(name(to), 0, frame).expect("a route");
        InFlight { from, to: index_of(&next), frame }
    }

    fn deliver(&mut self, InFlight { from, to, frame }: InFlight) -> Option<Vec<usize>> {
        self.execute(from, vec![RelayEffect::Send { to: name(to), group: 0, frame }])
    }

    fn send(&mut self, from: usize, to: usize) -> Option<Vec<usize>> {
        let frame = self.begin_send(from, to);
        self.deliver(frame)
    }

    /// Returns a frame that `from` relayed to `to` before the two were connected again.
    fn send_before_reconnect(&mut self, from: usize, to: usize) -> InFlight {
        self.notice_cut(from, to);
        let frame = self.begin_send(from, to);
        self.connect(from, to);
        frame
    }
}

#[test]
fn a_response_avoids_a_connection_that_only_the_requester_knows_to_be_cut() {
    let mut mesh = Mesh::new();
    mesh.notice_cut(NORTH, EAST);
    for _ in 0..2 {
        assert_eq!(mesh.send(NORTH, EAST), Some(vec![WEST, EAST]));
        assert_eq!(mesh.send(EAST, NORTH), Some(vec![WEST, NORTH]));
    }
}

#[test]
fn two_regions_that_would_respond_via_each_other_both_reach_the_third() {
    let mut mesh = Mesh::new();
    let late = [EAST, WEST].map(|to| mesh.send_before_reconnect(NORTH, to));
    for frame in late {
        assert!(mesh.deliver(frame).is_some());
    }
    assert_eq!(mesh.send(EAST, NORTH), Some(vec![WEST, NORTH]));
    assert_eq!(mesh.send(WEST, NORTH), Some(vec![EAST, NORTH]), "relay I3");
}

#[test]
fn regions_use_their_direct_connection_again_after_a_late_relayed_frame() {
    let mut mesh = Mesh::new();
    let late = mesh.send_before_reconnect(NORTH, EAST);
    assert_eq!(mesh.deliver(late), Some(vec![WEST, EAST]));
    assert_eq!(mesh.send(EAST, NORTH), Some(vec![WEST, NORTH]));
    assert_eq!(mesh.send(NORTH, EAST), Some(vec![EAST]), "relay I4");
    assert_eq!(mesh.send(EAST, NORTH), Some(vec![NORTH]));
}

#[test]
fn late_relayed_frames_in_both_directions_keep_no_detour() {
    let mut mesh = Mesh::new();
    let late = [(NORTH, EAST), (EAST, NORTH)].map(|(from, to)| mesh.send_before_reconnect(from, to));
    for frame in late {
        assert!(mesh.deliver(frame).is_some());
    }
    assert_eq!(mesh.send(EAST, NORTH), Some(vec![WEST, NORTH]));
    assert_eq!(mesh.send(NORTH, EAST), Some(vec![EAST]));
    assert_eq!(mesh.send(EAST, NORTH), Some(vec![NORTH]));
}

#[test]
fn i5_a_cluster_announcement_arrives_only_over_a_direct_connection() {
    let mut mesh = Mesh::new();
    let announce = |mesh: &mut Mesh| {
        let message = wire::region::RegionMessage::Cluster { announcement: "{}".into() };
        let frame = RegionFrame::Message { sender: base::RegionId(3), message };
        let (next, _, frame) = mesh.0[NORTH].send(name(EAST), 0, frame).expect("a route");
        mesh.deliver(InFlight { from: NORTH, to: index_of(&next), frame })
    };
    assert_eq!(announce(&mut mesh), Some(vec![EAST]));
    mesh.notice_cut(NORTH, EAST);
    assert_eq!(announce(&mut mesh), None);
}
