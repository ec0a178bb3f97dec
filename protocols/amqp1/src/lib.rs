//! AMQP 1.0 for one connection.
