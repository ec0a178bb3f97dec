//! Topics, through a whole broker: what clients, operators and other regions see of them.

mod backlog;
mod both;
mod compaction;
mod deduplication;
mod delete;
mod dispatch;
mod everywhere;
mod gone;
mod homes;
mod incoming;
mod ledgers;
mod log_ops;
mod many;
mod numbers;
mod operate;
mod outgoing;
mod policies;
mod receipts;
mod regions;
mod restart;
mod resting;
mod taken_over;
mod terminate;
mod unload;
mod watched;
