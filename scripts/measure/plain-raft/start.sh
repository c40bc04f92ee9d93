#!/usr/bin/env bash
# Starts a node with the default configuration. system.toml sets the variables.
set -eu

bugs=${BUG:+\"$BUG\"}

# The node logs its marks at the level INFO. Of that level, only the changes of role stay.
exec 2> >(LC_ALL=C exec stdbuf -oL sed -e 's/INFO role role=/became /' -e '/ INFO /d' >&2)
exec tribunal node --config /dev/stdin <<END
{
  "node": "$NODE", "core": "raft", "cluster": "plain", "data": "$DATA", "peers": [$PEERS],
  "client_address": "$CLIENT", "peer_address": "$PEER", "admin_address": "$ADMIN", "token": "plain",
  "seed": $SRANDOM, "incarnation": 0, "lossy": false, "clock": [], "verbose": false,
  "config": {
    "nodes": [$NAMES], "object": "multi-list", "bugs": [$bugs],
    "heartbeat": 100000000, "election_min": 500000000, "election_max": 1000000000,
    "batch_entries": $BATCH_ENTRIES, "batch_bytes": 262144, "compact_entries": 2000, "chunk_bytes": 65536,
    "segment_bytes": 4194304, "sessions": 10000, "pending": 4096, "groups": 3, "log": "Raft",
    "commit": {"is_replicated": false, "virtual_nodes": 100, "timeout": 200000000, "ticks": 5},
    "locks": {"lease": 1000000000, "delay": 100000000, "tokens": "All"},
    "discovery": {"ttl": 1000000000, "has_active_checks": false},
    "gossip": {"period": 150000000, "suspicion_periods": 5}
  }
}
END
