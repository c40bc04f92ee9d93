//! Verdicts of sets, queues, counters, banks and convergence.
