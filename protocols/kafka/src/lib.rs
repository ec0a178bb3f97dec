//! Kafka's protocol, as a state machine on the internal client API.
