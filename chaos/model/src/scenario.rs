//! Model scenarios: the numbers of bookies, entries and clients, and the fault budgets.

use ledger::ReplicationConfig;

/// One configuration to explore. The ledger starts open on the first `ensemble` bookies; the others are spares.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    pub name: &'static str,
    pub replication: ReplicationConfig,
    /// The number of bookies; their ids start at 1.
    pub bookies: u64,
    /// Entries that the writer may add.
    pub entries: u8,
    /// How many of them are stored everywhere and confirmed in the initial state.
    pub confirmed_before: u8,
    /// Whether the writer may close the ledger itself, at any time.
    pub writer_closes: bool,
    /// How often the writer's deadlines may fire. Only needed with a spare bookie: without one a timeout just causes a resend,
    /// and every message may be duplicated anyway.
    pub writer_timeouts: u8,
    /// Recoveries, 0 to 2; each may start at any time, the second after the first.
    pub recoveries: u8,
    /// How often the deadlines of each recovery may fire.
    pub recovery_timeouts: u8,
    /// Whether deadlines may also fire during a metadata request, whose response then counts as lost.
    pub store_is_lossy: bool,
    /// Entries that a recovery reads at once.
    pub read_window: u8,
    /// Bookies that may lose their disk, one after the other.
    pub disks_lost: u8,
    /// The seeded bug to find, by its name in [`base::seeded`].
    pub bug: Option<&'static str>,
}

impl Scenario {
    /// All scenarios, smallest first. `Exhaustive` ones finish in seconds; the others are too large and are searched breadth
    /// first up to a bound.
    pub fn all() -> Vec<(Self, SearchMode)> {
        let three = Self {
            name: "3/3/2, one entry",
            replication: replication(3, 3, 2),
            bookies: 3,
            entries: 1,
            confirmed_before: 0,
            writer_closes: false,
            writer_timeouts: 0,
            recoveries: 1,
            recovery_timeouts: 0,
            store_is_lossy: false,
            read_window: 1,
            disks_lost: 0,
            bug: None,
        };
        let two = Self { name: "2/2/2, two recoveries", replication: replication(2, 2, 2), bookies: 2, ..three };
        let spare = Self { bookies: 3, writer_timeouts: 1, ..two };
        vec![
            (Self { recoveries: 2, ..two }, SearchMode::Exhaustive),
            (three, SearchMode::Exhaustive),
            (Self { name: "2/2/2 and a spare, one entry", recovery_timeouts: 1, ..spare }, SearchMode::Exhaustive),
            (
                Self { name: "2/2/2, two entries, a silent bookie", entries: 2, recovery_timeouts: 1, ..two },
                SearchMode::Exhaustive,
            ),
            (Self { name: "3/3/2, one entry, a silent bookie", recovery_timeouts: 1, ..three }, SearchMode::Exhaustive),
            (
                Self { name: "2/2/2, the writer closes", writer_closes: true, recoveries: 2, ..two },
                SearchMode::Exhaustive,
            ),
            (
                Self {
                    name: "2/2/2 and a spare, the writer alone",
                    entries: 2,
                    writer_closes: true,
                    recoveries: 0,
                    ..spare
                },
                SearchMode::Exhaustive,
            ),
            (
                Self { name: "2/2/2 and a spare, the second entry", entries: 2, confirmed_before: 1, ..spare },
                SearchMode::Bounded,
            ),
            (Self { name: "3/3/2, a disk lost", disks_lost: 1, ..three }, SearchMode::Bounded),
            (Self { name: "3/3/2, two entries", entries: 2, ..three }, SearchMode::Bounded),
            (Self { name: "2/2/2 and a spare, two entries", entries: 2, ..spare }, SearchMode::Bounded),
            (
                Self {
                    name: "2/2/2 and a spare, two recoveries",
                    writer_timeouts: 0,
                    recoveries: 2,
                    recovery_timeouts: 1,
                    ..spare
                },
                SearchMode::Bounded,
            ),
        ]
    }
}

/// Whether a scenario is searched exhaustively.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchMode {
    Exhaustive,
    Bounded,
}

/// # Panics
/// If the quorums are invalid; scenarios are written by hand.
pub fn replication(ensemble: u32, write_quorum: u32, ack_quorum: u32) -> ReplicationConfig {
    match ReplicationConfig::new(ensemble, write_quorum, ack_quorum) {
        Ok(replication) => replication,
        Err(error) => panic!("Scenario: {error}"),
    }
}
