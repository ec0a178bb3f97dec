//! Verbs for transactions, their coordinators, and their state in topics.

use super::flags::ON;
use super::{Action, Verb, grouped};
use crate::admin::field::{Field, body, path, query};
use client::admin::value::Kind::{Millis, Number, Text};

const MOST: Field = path("--most-sig-bits -m", "most", Number, "The first number of the transaction id");
const LEAST: Field = path("--least-sig-bits -l", "least", Number, "The second number of the transaction id");
const COORDINATOR: Field = query("--coordinator-id -c", "coordinatorId", Number, "Only this coordinator");
const TOPIC: Field = path("--topic -t", "subject", Text, "The topic, or one partition");
const SUB: Field = path("--sub-name --subscription-name --subscription -s", "sub", Text, "The subscription");
const METADATA: Field = query("--metadata -m", "metadata", ON, "With the metadata of ledgers");
const WATERMARKS: Field = query("--low-water-mark -l", "lowWaterMarks", ON, "Ignored: topics keep no low watermarks");

pub(super) fn all() -> Vec<Verb> {
    let mut verbs =
        grouped([("Transactions", transactions()), ("Coordinators", coordinators()), ("Topics", participants())]);
    for verb in &mut verbs {
        verb.path.insert_str(0, "/admin/v3/transactions/");
    }
    verbs
}

fn transactions() -> Vec<Verb> {
    let older = path("--time -t", "time", Millis, "Only those that have been open for this long").or("0s");
    verbs! {
        "list|slow-transactions" GET "slowTransactions/{time}" [older, COORDINATOR] Super "Open transactions, oldest first" "--time 1m"
            -> "The id, state, age, role and topics of each" => Action::Transactions;
        "transaction-metadata" GET "transactionMetadata/{most}/{least}" [MOST, LEAST] Super "One transaction" "-m 0 -l 17"
            -> "Its state, role, timeout, topics and subscriptions";
        "abort-transaction" POST "abortTransaction/{most}/{least}" [MOST, LEAST] Super "Abort an open transaction" "-m 0 -l 17";
    }
}

fn coordinators() -> Vec<Verb> {
    let id = path("--coordinator-id -c", "coordinator", Number, "The coordinator");
    verbs! {
        "coordinators-list" GET "coordinators" [] Super "The coordinators and the nodes that run them" -> "The id and address of each";
        "coordinator-stats" GET "coordinatorStats" [COORDINATOR] Super "State of the coordinators" -> "One line per value";
        "coordinator-internal-stats" GET "coordinatorInternalStats/{coordinator}" [id, METADATA] Super "Ledgers of a coordinator's log" "-c 0" -> "One line per value";
        "scale-transactionCoordinators" POST "transactionCoordinator/replicas" [body("--replicas -r", Number, "How many")] Super "Add coordinators" "-r 32";
    }
}

fn participants() -> Vec<Verb> {
    let segments = query("--segment-stats -s", "segmentStats", ON, "Ignored: there are no snapshot segments");
    let position = [
        TOPIC,
        SUB,
        path("--ledger-id -l", "ledger", Number, "The ledger"),
        path("--entry-id -e", "entry", Number, "The entry"),
        query("--batch-index -b", "batchIndex", Number, "The message in a batch"),
    ];
    let no_log = Action::Unsupported("this state is in the topic's cursor ledger; use `topics stats-internal`");
    verbs! {
        "transaction-buffer-stats" GET "transactionBufferStats/{subject}" [TOPIC, WATERMARKS, segments] Client
            "How far a topic can be read, and its open transactions" "-t acme/orders/new" -> "One line per value";
        "transaction-in-buffer-stats" GET "transactionInBufferStats/{subject}/{most}/{least}" [TOPIC, MOST, LEAST] Client
            "Where a transaction begins in a topic" "-t acme/orders/new -m 0 -l 17" -> "Its first position";
        "pending-ack-stats" GET "pendingAckStats/{subject}/{sub}" [TOPIC, SUB, WATERMARKS] Consumer
            "Open transactions of a subscription" "-t acme/orders/new -s billing" -> "One line per value";
        "transaction-in-pending-ack-stats" GET "transactionInPendingAckStats/{subject}/{sub}/{most}/{least}" [TOPIC, SUB, MOST, LEAST] Consumer
            "A transaction's cumulative acknowledgement" "-t acme/orders/new -s billing -m 0 -l 17" -> "Its position";
        "position-stats-in-pending-ack" GET "positionStatsInPendingAck/{subject}/{sub}/{ledger}/{entry}" position Consumer
            "Whether an open transaction has acknowledged a message" "-t acme/orders/new -s billing -l 12 -e 0"
            -> "PendingAck, MarkDelete, NotInPendingAck or InvalidPosition";
        "buffer-snapshot-internal-stats" GET "transactionBufferInternalStats/{subject}" [TOPIC, METADATA] Client
            "Ledgers of a topic's transaction snapshots" "-t acme/orders/new" => no_log;
        "pending-ack-internal-stats" GET "pendingAckInternalStats/{subject}/{sub}" [TOPIC, SUB, METADATA] Consumer
            "Ledgers of a subscription's pending acknowledgements" "-t acme/orders/new -s billing" => no_log;
    }
}
