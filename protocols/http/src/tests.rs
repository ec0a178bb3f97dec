//! Tests of whole sessions against a scripted broker.

mod bodies;
mod cloud_events;
mod consumers;
mod dead_letters;
mod fixture;
mod http;
mod lookup;
mod producers;
mod relays;
mod several_topics;
