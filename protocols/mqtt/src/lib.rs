//! MQTT 3.1, 3.1.1 and 5, as a service for one namespace.
//!
//! Every message goes to one topic, the *log*, with its MQTT topic name as the key. The service reads the log, matches each
//! message against the subscriptions, and queues it in memory for sessions and shared groups. A *checkpoint* stores what is still
//! unacknowledged together with the position in the log, and a restart reads the log again from there. The queues of offline holders
//! then move from memory to *pages* of the state (`paging`).
//!
//! | Layer | Modules |
//! |---|---|
//! | packets and messages | `decode`, `encode`, `failure`, `handshake`, `mapping`, `topic`, `access` |
//! | components, held by `namespace` | `connections`, `sessions`, `window`, `subscriptions`, `trie`, `groups`, `queues`, `holders`, `pages`, `page_reads`, `retained`, `name_index`, `scans`, `deletions`, `wills`, `late_wills`, `presences`, `receipts`, `log`, `bookmarks`, `barrier`, `checkpoints`, `congestion`, `system` |
//! | procedures, called by `machine` | `merge`, `recovery`, `connect`, `input`, `publish`, `subscribe`, `routing`, `delivery`, `paging`, `disconnect`, `admin`, `metrics`, `losses` |
//! | the same for several shards (ADR 0052) | components: `peers`, `loans`, `sequences`; procedures: `shards`, `split`, `lending`, `borrowing` |
//!
//! **Out of scope**  Sockets, authentication and the storage of the state (`service`).

mod access;
mod admin;
mod barrier;
mod bookmarks;
mod borrowing;
mod checkpoints;
mod congestion;
mod connect;
mod connections;
mod decode;
mod deletions;
mod delivery;
mod disconnect;
mod encode;
mod failure;
mod groups;
mod handshake;
mod holders;
mod input;
mod lag;
mod late_wills;
mod lending;
mod limits;
mod loans;
mod log;
mod losses;
mod machine;
mod mapping;
mod merge;
mod metrics;
mod name_index;
mod namespace;
mod page_reads;
mod pages;
mod paging;
mod peers;
mod presences;
mod publish;
mod queues;
mod receipts;
mod recovery;
mod retained;
mod routing;
mod rows;
mod scans;
mod sequences;
mod sessions;
mod shards;
mod split;
mod subscribe;
mod subscriptions;
mod system;
#[cfg(test)]
mod tests;
mod topic;
mod trie;
mod wills;
mod window;

pub fn handshake() -> Box<dyn service::Handshake> {
    Box::<handshake::ConnectHandshake>::default()
}

pub fn service() -> Box<dyn service::Service> {
    Box::<machine::Machine>::default()
}

/// Whether the service may get the CONNECT of a [`handshake()`] twice. Otherwise the repetition could report the session of the first
/// as present, or publish its will.
pub fn is_connect_repeatable(hello: &[u8]) -> bool {
    decode::connect(hello).is_ok_and(|connect| connect.clean_start && connect.last_will.is_none())
}
