apiVersion: v2
name: meridian
description: One region of Meridian, a geo-replicated, multi-tenant messaging service for Pulsar, Kafka, MQTT and AMQP clients
type: application
version: 0.4.0
appVersion: "0.4.0"
kubeVersion: ">=1.25.0-0"
