//! Migration from Apache Pulsar or Apache Kafka to a region.
