//! Tests of the checker of linearizability and its library interface.

mod certificates;
mod exhaustive;
mod golden;
mod herlihy_wing_1990;
mod hints;
mod limits;
mod litmus_objects;
mod older_states;
mod online;
mod oracle;
mod recorder;
mod sequential_spec;
mod stateright;
mod strict;
mod superseded;
