apiVersion: v2
name: meridian
description: One region of Meridian, a geo-replicated, multi-tenant messaging service for Apache Pulsar clients
type: application
version: 0.1.0
appVersion: "0.1.0"
kubeVersion: ">=1.25.0-0"
