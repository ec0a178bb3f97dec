//! The exchanges, bindings and queues of one virtual host, for both versions of AMQP.
