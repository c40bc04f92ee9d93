#!/bin/sh
# Executes one statement of an operator: sql.sh PROGRAMS ADDRESS STATEMENT. Status 75 means "not now, or unsure".
# Clients queue behind a statement that waits for a lock, so it soon gives up.
export PGOPTIONS="-c lock_timeout=500ms -c statement_timeout=2s"
timeout 3 "$1/psql" -XAtw "postgres://postgres@$2/postgres" -c "$3" || exit 75
