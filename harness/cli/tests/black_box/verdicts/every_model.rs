//! Every model against simulated objects, correct and defective.
