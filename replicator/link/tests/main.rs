//! The crate's integration tests, linked as one binary.

mod cursors;
mod known_losses;
mod lossy;
mod net;
mod relay;
mod remote_loss;
mod return_hops;
mod seeded_bugs;
mod world;
