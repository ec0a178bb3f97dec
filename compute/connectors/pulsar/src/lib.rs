//! A source and a sink for another Pulsar cluster.
