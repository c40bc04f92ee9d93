//! Tracer that gives unmodified programs their own clocks.
