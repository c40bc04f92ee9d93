//! File system that loses unsynced data and returns errors.
