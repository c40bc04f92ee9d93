//! Tests of the checker of linearizability and its library interface. The first modules are shared
//! by the others.

#[path = "../objects/mod.rs"]
mod objects;
#[path = "../oracle_report/mod.rs"]
mod oracle_report;
#[path = "../rig/mod.rs"]
mod rig;

mod certificates;
mod exhaustive;
mod golden;
mod herlihy_wing_1990;
mod hints;
mod limits;
mod litmus_objects;
mod online;
mod oracle;
mod recorder;
mod sequential_spec;
mod stateright;
mod superseded;
