//! The connections of a service: their waiting input, their output, and the backpressure on both.
//!
//! **Invariants**
//! - I1  clients with input take turns, and a client's events stay in order.
//! - I2  a client without pending publishes or unwritten output is never held back by the others.
//! - I3  the input of a closed connection is processed, unless too much of it waits or it waits for the client to read.

use crate::deliveries::DeliveryMeter;
use crate::io::Effect;
use crate::roles::RoleThrottle;
use base::Mono;
use bytes::Bytes;
use service::{ClientId, ClientInfo, Event};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use tenancy::Direction;

const DATA_BYTES_MAX: usize = 16 << 10;
/// A client's publishes without a receipt, and those of all clients.
const PUBLISH_BYTES_MAX: usize = 4 << 20;
const ALL_PUBLISH_BYTES_MAX: usize = 64 << 20;
/// Unwritten output at which a client gets no more messages, and the same for all clients.
const WRITABLE_BYTES: usize = 256 << 10;
const ALL_WRITABLE_BYTES: usize = 128 << 20;
/// Another node reports what it has written in steps of this size.
const WRITABLE_BYTES_MIN: usize = 16 << 10;
/// How much a client that reads nothing may be sent in later turns, before it is closed.
const OVERRUN_BYTES_MAX: usize = 8 << 20;
/// The waiting input of all closed connections.
const DETACHED_BYTES_MAX: usize = 64 << 20;
/// Roughly the memory of a waiting event. Smaller reads are joined.
const EVENT_BYTES: usize = 256;

#[derive(Default)]
struct Client {
    input: VecDeque<Box<Event>>,
    output: Vec<u8>,
    /// Includes `output`.
    unwritten: usize,
    overrun: usize,
    publishing: usize,
    /// Processed input that has not been reported.
    consumed: usize,
    /// Its share of [`DETACHED_BYTES_MAX`], which is positive once the connection is closed.
    detached: usize,
    is_full: bool,
    is_paused: bool,
    is_scheduled: bool,
}

#[derive(Default)]
pub(crate) struct Connections {
    all: BTreeMap<ClientId, Client>,
    pub roles: RoleThrottle,
    pub deliveries: DeliveryMeter,
    scheduled: VecDeque<ClientId>,
    with_output: Vec<ClientId>,
    /// Clients whose data waits for a rate.
    pub throttled: BTreeSet<ClientId>,
    /// The tenant has no memory for more traffic, so the limits of each client are those of a full host.
    pub is_short_of_memory: bool,
    unwritten: usize,
    publishing: usize,
    detached: usize,
}

impl Connections {
    pub(crate) fn add(&mut self, id: ClientId) {
        self.all.insert(id, Client::default());
        self.deliveries.add(id);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(crate) fn contains(&self, id: ClientId) -> bool {
        self.all.contains_key(&id)
    }

    fn change(&mut self, id: ClientId, change: impl FnOnce(&mut Client)) {
        let Some(client) = self.all.get_mut(&id) else { return };
        change(client);
        if !client.input.is_empty() && !client.is_scheduled {
            client.is_scheduled = true;
            self.scheduled.push_back(id);
        }
    }

    pub(crate) fn push(&mut self, id: ClientId, event: Event) {
        self.change(id, |client| {
            if let (Some(Event::Data(_, last)), Event::Data(_, data)) =
                (client.input.back_mut().map(Box::as_mut), &event)
                && last.len() < EVENT_BYTES
            {
                return *last = [&last[..], data].concat().into();
            }
            // New permissions and credentials must not wait behind input that is held back.
            let is_data = |waiting: &Event| matches!(waiting, Event::Data(..));
            let is_urgent = matches!(event, Event::PermissionsChanged(..) | Event::CredentialsRenewed(_));
            let index = is_urgent.then(|| client.input.iter().position(|waiting| is_data(waiting))).flatten();
            client.input.insert(index.unwrap_or(client.input.len()), Box::new(event));
        });
    }

    /// I3. No message in the discarded input was acknowledged.
    pub(crate) fn detach(&mut self, id: ClientId) {
        let Some(client) = self.all.get_mut(&id) else { return };
        let size = |event: &Event| match event {
            Event::Data(_, bytes) | Event::Attached(_, ClientInfo { hello: bytes, .. }) => EVENT_BYTES + bytes.len(),
            _ => EVENT_BYTES,
        };
        if self.detached >= DETACHED_BYTES_MAX {
            if matches!(client.input.front().map(Box::as_ref), Some(Event::Attached(..))) {
                return drop(self.remove(id));
            }
            client.input.retain(|event| !matches!(**event, Event::Data(..)));
        }
        let bytes = EVENT_BYTES + client.input.iter().map(|event| size(event)).sum::<usize>();
        client.detached += bytes;
        self.detached += bytes;
        self.push(id, Event::Detached(id));
    }

    pub(crate) fn has_input(&self) -> bool {
        !self.scheduled.is_empty()
    }

    /// I1
    pub(crate) fn next_event(&mut self, effects: &mut Vec<Effect>) -> Option<Event> {
        loop {
            let id = self.scheduled.pop_front()?;
            let Some(client) = self.all.get_mut(&id) else { continue };
            client.is_scheduled = false;
            if client.detached > 0 && client.is_full && client.is_paused {
                client.input.retain(|event| !matches!(**event, Event::Data(..))); // I3
            }
            let max =
                if self.publishing > ALL_PUBLISH_BYTES_MAX || self.is_short_of_memory { 0 } else { PUBLISH_BYTES_MAX }; // I2
            let bytes_max = DATA_BYTES_MAX.min(self.roles.input_bytes_max(id));
            let event = match client.input.front_mut().map(Box::as_mut) {
                Some(Event::Data(..)) if client.is_paused || client.publishing > max => continue,
                Some(Event::Data(..)) if self.throttled.contains(&id) => continue,
                Some(Event::Data(..)) if self.roles.is_waiting(id, Direction::Publish) => continue,
                Some(Event::Data(_, data)) if data.len() > bytes_max => Event::Data(id, data.split_to(bytes_max)),
                Some(_) => *client.input.pop_front()?,
                None => continue,
            };
            match &event {
                Event::Data(_, data) if client.consumed + data.len() < DATA_BYTES_MAX => client.consumed += data.len(),
                Event::Data(_, data) => {
                    effects.push(Effect::Consumed(id, std::mem::take(&mut client.consumed) + data.len()))
                }
                Event::Detached(_) => drop(self.remove(id)),
                _ => (),
            }
            self.change(id, |_| ());
            return Some(event);
        }
    }

    /// Resumes the clients that have waited for the shared dispatch rates, or for the quotas of their roles.
    pub(crate) fn resume_throttled(&mut self, now: Mono, events: &mut VecDeque<Event>) {
        events.extend(self.deliveries.take_turns(now).into_iter().map(Event::Writable));
        while let Some((id, direction)) = self.roles.take_due(now) {
            match direction {
                Direction::Publish => self.change(id, |_| ()),
                Direction::Dispatch => events.extend(self.is_writable(id).then_some(Event::Writable(id))),
            }
        }
    }

    pub(crate) fn set_paused(&mut self, id: ClientId, is_paused: bool) {
        self.change(id, |client| client.is_paused = is_paused);
    }

    pub(crate) fn end_throttling(&mut self) {
        std::mem::take(&mut self.throttled).into_iter().for_each(|id| self.change(id, |_| ()));
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.unwritten + self.publishing + self.detached
    }

    pub(crate) fn has_unread_input(&self, id: ClientId) -> bool {
        self.all.get(&id).is_some_and(|client| !client.input.is_empty())
    }

    pub(crate) fn start_publish(&mut self, id: ClientId, bytes: usize) {
        self.publishing += bytes;
        self.change(id, |client| client.publishing += bytes);
    }

    pub(crate) fn complete_publish(&mut self, id: ClientId, bytes: usize) {
        self.publishing -= bytes;
        self.change(id, |client| client.publishing = client.publishing.saturating_sub(bytes));
    }

    /// Whether so much is pending, also of clients that are gone, that no input may be processed.
    pub(crate) fn is_congested(&self) -> bool {
        self.publishing > 2 * ALL_PUBLISH_BYTES_MAX
    }

    fn has_room(&self, id: ClientId) -> bool {
        self.all.get(&id).is_some_and(|client| !client.is_full)
    }

    /// A client that only the shared rates hold back starts to wait for its turn.
    pub(crate) fn is_writable(&self, id: ClientId) -> bool {
        self.has_room(id) && !self.roles.is_waiting(id, Direction::Dispatch) && self.deliveries.admit(id)
    }

    pub(crate) fn is_throttled(&self, id: ClientId) -> bool {
        self.roles.is_waiting(id, Direction::Dispatch) || (self.has_room(id) && self.deliveries.must_wait(id))
    }

    pub(crate) fn write(&mut self, id: ClientId, bytes: &[u8]) {
        let Some(client) = self.all.get_mut(&id).filter(|_| !bytes.is_empty()) else { return };
        if client.output.is_empty() {
            self.with_output.push(id);
        }
        client.output.extend_from_slice(bytes);
        client.unwritten += bytes.len();
        self.unwritten += bytes.len();
        client.is_full |= client.unwritten >= WRITABLE_BYTES
            || (client.unwritten > WRITABLE_BYTES_MIN
                && (self.unwritten >= ALL_WRITABLE_BYTES || self.is_short_of_memory));
    }

    /// Returns whether the client has become writable.
    pub(crate) fn confirm_written(&mut self, id: ClientId, bytes: usize) -> bool {
        let Some(client) = self.all.get_mut(&id) else { return false };
        let bytes = bytes.min(client.unwritten);
        client.unwritten -= bytes;
        client.overrun = client.overrun.saturating_sub(bytes);
        self.unwritten -= bytes;
        let max = if self.unwritten >= ALL_WRITABLE_BYTES { WRITABLE_BYTES_MIN } else { WRITABLE_BYTES / 2 }; // I2
        if client.unwritten > max {
            return false;
        }
        std::mem::take(&mut client.is_full)
    }

    fn remove(&mut self, id: ClientId) -> Option<Bytes> {
        let client = self.all.remove(&id)?;
        self.roles.remove(id);
        self.deliveries.remove(id);
        self.unwritten -= client.unwritten;
        self.detached -= client.detached;
        Some(client.output.into())
    }

    pub(crate) fn close(&mut self, id: ClientId, error: Option<&str>, effects: &mut Vec<Effect>) {
        let Some(output) = self.remove(id) else { return };
        effects.extend((!output.is_empty()).then_some(Effect::Write(id, output)));
        effects.push(Effect::Close(id, error.map(str::to_owned)));
    }

    pub(crate) fn close_all(&mut self, effects: &mut Vec<Effect>) {
        while let Some(id) = self.all.keys().next().copied() {
            self.close(id, None, effects);
        }
    }

    pub(crate) fn flush(&mut self, effects: &mut Vec<Effect>, events: &mut VecDeque<Event>) {
        while let Some(id) = self.with_output.pop() {
            let Some(client) = self.all.get_mut(&id) else { continue };
            let output = std::mem::take(&mut client.output);
            if client.overrun > OVERRUN_BYTES_MAX {
                self.close(id, Some("the client sends requests, but does not read the responses"), effects);
                events.push_back(Event::Detached(id));
                continue;
            }
            if client.unwritten - output.len() >= WRITABLE_BYTES {
                client.overrun += output.len();
            }
            if client.detached > 0 {
                self.change(id, |_| ()); // I3
            }
            effects.push(Effect::Write(id, output.into()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turns(clients: &mut Connections) -> Vec<u64> {
        let events = std::iter::from_fn(|| clients.next_event(&mut Vec::new()));
        events.map(|event| if let Event::Data(id, _) = event { id.0 } else { 0 }).collect()
    }

    #[test]
    fn clients_take_turns_and_only_a_publisher_waits_for_storage() {
        let mut clients = Connections::default();
        for id in [1, 2, 3].map(ClientId) {
            clients.add(id);
            clients.push(id, Event::Data(id, vec![0; 2 * DATA_BYTES_MAX].into()));
        }
        clients.detach(ClientId(3));
        clients.start_publish(ClientId(3), ALL_PUBLISH_BYTES_MAX + 1);
        assert_eq!(turns(&mut clients), [1, 2, 1, 2]);
        clients.complete_publish(ClientId(3), ALL_PUBLISH_BYTES_MAX + 1);
        assert_eq!(turns(&mut clients), [3, 3, 0]);
    }

    #[test]
    fn closed_connections_keep_a_bounded_amount_of_input() {
        let mut clients = Connections::default();
        let data = Bytes::from(vec![0; DETACHED_BYTES_MAX / 64]);
        for id in (1..1000).map(ClientId) {
            clients.add(id);
            clients.push(id, Event::Attached(id, ClientInfo::default()));
            clients.push(id, Event::Data(id, data.clone()));
            clients.detach(id);
        }
        assert_eq!(turns(&mut clients).into_iter().max(), Some(64), "Connections I3");
        assert_eq!((clients.all.len(), clients.detached), (0, 0));
    }

    #[test]
    fn a_closed_connection_ends_although_its_service_waits_for_it_to_read() {
        let mut clients = Connections::default();
        let id = ClientId(1);
        clients.add(id);
        clients.set_paused(id, true);
        (0..2 * EVENT_BYTES).for_each(|_| clients.push(id, Event::Data(id, "x".into())));
        assert_eq!(clients.all[&id].input.len(), 2, "small reads are joined");
        clients.detach(id);
        assert!(turns(&mut clients).is_empty());
        clients.write(id, &vec![0; WRITABLE_BYTES]);
        clients.flush(&mut Vec::new(), &mut VecDeque::new());
        assert_eq!((turns(&mut clients), clients.all.len()), (vec![0], 0), "Connections I3");
    }

    #[test]
    fn a_client_that_never_reads_is_closed() {
        let mut clients = Connections::default();
        let id = ClientId(1);
        let mut events = VecDeque::new();
        clients.add(id);
        for _ in 0..OVERRUN_BYTES_MAX / WRITABLE_BYTES + 3 {
            assert!(events.is_empty());
            clients.write(id, &vec![0; WRITABLE_BYTES]);
            clients.flush(&mut Vec::new(), &mut events);
            assert!(!clients.is_writable(id));
        }
        assert!(matches!(events.pop_front(), Some(Event::Detached(_))) && clients.unwritten == 0);
    }
}
