//! Tests of the virtual host on a simulated host. The cache and the read-ahead are small here (`limits`).

mod arguments;
mod consumers;
mod crashes;
mod dead_letters;
mod default_type;
mod eviction;
mod fixture;
mod groups;
mod lifecycle;
mod mapping;
mod named_permissions;
mod permissions;
mod policies;
mod purges;
mod rates;
mod read_ahead;
mod regions;
mod restarts;
mod routing;
mod stalls;
mod streams;
