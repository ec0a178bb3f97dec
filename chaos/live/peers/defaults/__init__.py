"""Kafka's own performance tools against Meridian and Kafka, with default settings."""
