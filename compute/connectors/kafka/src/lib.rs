//! A source and a sink for another Kafka cluster.
