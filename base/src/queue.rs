//! Releases the memory of idle queues.

use std::collections::VecDeque;

/// Frees the queue's allocation if the queue is empty.
pub fn release_if_empty<T>(queue: &mut VecDeque<T>) {
    if queue.is_empty() {
        *queue = VecDeque::new();
    }
}
