//! SQL over tables and the newest messages of topics.
