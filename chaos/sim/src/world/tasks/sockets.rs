//! The network between the applications and the tasks of the nodes.

use super::TaskEvent;
use crate::queue::{MS, Time};
use crate::tcp::{Direction, SharedStream};
use crate::trace::digest;
use crate::world::{Event, World};
use std::rc::Rc;

/// How long each end may take to notice a reset.
const RESET_DELAY: Time = 50 * MS;

pub(in crate::world) fn connect(world: &mut World, stream: SharedStream) {
    stream.borrow_mut().id = world.tasks.next_id();
    let at = world.now + MS + world.tasks.rng.below(world.options.client_delay);
    world.queue.schedule(at, Event::Task(TaskEvent::Connect(stream)));
}

/// Schedules the delivery of what either end has written, and wakes a server that can write again.
pub(in crate::world) fn transmit(world: &mut World, shared: &SharedStream) {
    let mut stream = shared.borrow_mut();
    let tasks = &mut world.tasks;
    for direction in [Direction::ToServer, Direction::ToClient] {
        if stream.pipe(direction).plan_delivery(&mut tasks.rng) {
            let delay = tasks.rng.below(if stream.is_reset { RESET_DELAY } else { world.options.client_delay });
            world.queue.schedule(world.now + delay, Event::Task(TaskEvent::Deliver(Rc::clone(shared), direction)));
        }
    }
    if stream.room() > 0 && std::mem::take(&mut stream.is_blocked) {
        tasks.wake(stream.id);
    }
}

pub(super) fn deliver(world: &mut World, shared: &SharedStream, direction: Direction) {
    let mut stream = shared.borrow_mut();
    let id = stream.id;
    let bytes = stream.pipe(direction).deliver();
    if world.trace.is_kept() {
        world
            .trace
            .record(world.now, format_args!("socket {id} {direction:?}: {} bytes {:x}", bytes.len(), digest(&bytes)));
    }
    match direction {
        Direction::ToServer => world.tasks.wake(id),
        Direction::ToClient => world.apps.has_input = true,
    }
    drop(stream);
    transmit(world, shared);
}

/// The connections that a node still serves.
pub(in crate::world) fn open_streams(world: &World) -> Vec<SharedStream> {
    world.tasks.running.values().filter_map(|task| task.stream.clone()).collect()
}

pub(in crate::world) fn reset(world: &mut World, stream: &SharedStream) {
    world.trace.record(world.now, format_args!("socket {} is reset", stream.borrow().id));
    stream.borrow_mut().reset();
    transmit(world, stream);
}
