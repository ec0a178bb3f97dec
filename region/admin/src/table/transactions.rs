//! Routes for transactions.

use crate::table::Route;
use crate::transactions::{coordinators, participants};

pub(super) const TRANSACTIONS: &[Route] = rows! { "admin/v3/transactions";
    Get "/coordinators" (Broker ReadBroker) coordinators::list => "List the transaction coordinators";
    Get "/coordinatorStats" (Broker ReadBroker) coordinators::stats => "Get the coordinators' statistics";
    Get "/coordinatorInternalStats/:coordinator" (Broker ReadBroker) coordinators::internal_stats => "Get a coordinator's internal statistics";
    Post "/transactionCoordinator/replicas" (Broker WriteBroker) coordinators::scale => "Set the number of coordinators";
    Get "/slowTransactions/:time" (Broker ReadBroker) coordinators::slow => "List the transactions older than a time";
    Get "/transactionMetadata/:most/:least" (Broker ReadBroker) coordinators::metadata => "Get a transaction";
    Post "/abortTransaction/:most/:least" (Broker WriteBroker) coordinators::abort => "Abort a transaction";
    Get "/transactionBufferStats/:tenant/:namespace/:topic" (Topic ReadStats) participants::buffer_stats => "Get the statistics of a topic's transactions";
    Get "/transactionInBufferStats/:tenant/:namespace/:topic/:most/:least" (Topic ReadStats) participants::txn_in_buffer => "Get a transaction's state in a topic";
    Get "/transactionBufferInternalStats/:tenant/:namespace/:topic" (Topic ReadStats) participants::internal_stats => "Get the internal statistics of a topic's transactions";
    Get "/pendingAckStats/:tenant/:namespace/:topic/:subscription" (Subscription Peek) participants::pending_ack_stats => "Get the statistics of pending acknowledgements";
    Get "/transactionInPendingAckStats/:tenant/:namespace/:topic/:subscription/:most/:least" (Subscription Peek) participants::txn_in_pending_ack => "Get a transaction's pending acknowledgements";
    Get "/positionStatsInPendingAck/:tenant/:namespace/:topic/:subscription/:ledger/:entry" (Subscription Peek) participants::position_in_pending_ack => "Get whether a message's acknowledgement is pending";
    Get "/pendingAckInternalStats/:tenant/:namespace/:topic/:subscription" (Subscription Peek) participants::internal_stats => "Get the internal statistics of pending acknowledgements";
};
