//! Explanations of a violation: its cause, its counterexample and their drawings.

pub(crate) mod answer;
pub(crate) mod cause;
pub(crate) mod counterexample;
pub(crate) mod cycle_drawing;
pub(crate) mod decisive_pair;
pub(crate) mod lost_message;
pub(crate) mod rules;
pub(crate) mod space_time;
pub(crate) mod steps_page;
pub(crate) mod story;
pub(crate) mod swimlanes;
pub(crate) mod text_counterexample;
