#!/bin/sh
# Executes statements of an operator: sql.sh HOST PORT STATEMENTS. Status 75 means "not now, or unsure".
# Clients queue behind a statement that waits for a lock, so it soon gives up.
rows=$(timeout 3 mariadb --no-defaults --host="$1" --port="$2" --user=root --skip-column-names \
    --execute="set lock_wait_timeout = 1; $3" test) || exit 75
echo "$rows"
# OPTIMIZE reports its errors as rows.
case $rows in *[Ee]rror*) exit 75 ;; esac
