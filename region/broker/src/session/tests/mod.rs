//! Connections of clients, through a whole broker: what each command is answered, in which order, and why it is refused.

mod acknowledge;
mod answers;
mod askers;
mod consume;
mod counts;
mod far_quotas;
mod handshake;
mod keys;
mod listing;
mod login;
mod lookup;
mod produce;
mod proxies;
mod pulsar_5_0_1;
mod pulsar_5_0_1_producers;
mod quotas;
mod renewal;
mod revoked;
mod runs;
mod schemas;
mod seek;
mod send;
mod shares;
mod storms;
mod throttled;
mod watchers;
