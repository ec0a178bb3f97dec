//! Change capture from PostgreSQL, and a sink for its tables.
