"""The Helm chart on a real Kubernetes, under load and faults. `cargo xtask kubernetes` runs it."""
