//! Tests of the weaker models: against their definitions, the literature, and each other.

mod against_oracle;
mod corner_cases;
mod definitions;
mod histories;
mod implications;
mod limits;
mod litmus;
mod timed;
