//! AMQP 0-9-1, and the service that runs both versions of AMQP for one namespace.
