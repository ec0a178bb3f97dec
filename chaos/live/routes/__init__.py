"""The table of admin routes, made from what the official Java admin client sends and what Meridian and Apache Pulsar answer."""
