//! Whole sessions, against a broker that a test speaks for.

mod bodies;
mod consumers;
mod dead_letters;
mod fixture;
mod http;
mod lookup;
mod producers;
mod relays;
mod several_topics;
