"""Runs one Pulsar function inside the sandbox. It imports `pulsar` only for the features that need it."""
