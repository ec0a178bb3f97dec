//! Whole sessions, against a broker that a test speaks for.

mod bed;
mod bodies;
mod consumers;
mod dead_letters;
mod finding;
mod http;
mod producers;
mod relays;
mod several_topics;
