//! Routes for transactions.

use crate::table::Route;
use crate::transactions::{coordinators, participants};

pub(super) const TRANSACTIONS: &[Route] = rows! { "admin/v3/transactions";
    Get "/coordinators" (Broker ReadBroker) coordinators::list;
    Get "/coordinatorStats" (Broker ReadBroker) coordinators::stats;
    Get "/coordinatorInternalStats/:coordinator" (Broker ReadBroker) coordinators::internal_stats;
    Post "/transactionCoordinator/replicas" (Broker WriteBroker) coordinators::scale;
    Get "/slowTransactions/:time" (Broker ReadBroker) coordinators::slow;
    Get "/transactionMetadata/:most/:least" (Broker ReadBroker) coordinators::metadata;
    Post "/abortTransaction/:most/:least" (Broker WriteBroker) coordinators::abort;
    Get "/transactionBufferStats/:tenant/:namespace/:topic" (Topic ReadStats) participants::buffer_stats;
    Get "/transactionInBufferStats/:tenant/:namespace/:topic/:most/:least" (Topic ReadStats) participants::txn_in_buffer;
    Get "/transactionBufferInternalStats/:tenant/:namespace/:topic" (Topic ReadStats) participants::internal_stats;
    Get "/pendingAckStats/:tenant/:namespace/:topic/:subscription" (Subscription Peek) participants::pending_ack_stats;
    Get "/transactionInPendingAckStats/:tenant/:namespace/:topic/:subscription/:most/:least" (Subscription Peek) participants::txn_in_pending_ack;
    Get "/positionStatsInPendingAck/:tenant/:namespace/:topic/:subscription/:ledger/:entry" (Subscription Peek) participants::position_in_pending_ack;
    Get "/pendingAckInternalStats/:tenant/:namespace/:topic/:subscription" (Subscription Peek) participants::internal_stats;
};
