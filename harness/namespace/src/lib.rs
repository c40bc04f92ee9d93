//! Nodes in Linux namespaces, without root.
