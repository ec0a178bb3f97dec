"""Runs the OpenMessaging Benchmark from a checkout; see docs/internals/comparing.md."""
