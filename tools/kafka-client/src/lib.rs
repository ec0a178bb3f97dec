//! A client of another Kafka cluster, for migration and connectors.
