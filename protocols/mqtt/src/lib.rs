//! MQTT 3.1, 3.1.1 and 5, as a service for one namespace.
