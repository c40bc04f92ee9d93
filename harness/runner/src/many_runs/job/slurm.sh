#!/bin/sh
# One night of a campaign, written by `tribunal job slurm`; see `tribunal help campaigns`.
#   sh THIS          submits the shards and the merge, waits, and exits as the merge does
#   sh THIS NIGHT    continues that night
#SBATCH --job-name=@name@
#SBATCH --cpus-per-task=@cpus@
#SBATCH --mem=@memory@M
#SBATCH --time=@minutes@
#SBATCH --requeue
set -eu
tribunal=@program@
work=@work@
store=@store@

# The name gives the seed. It is chosen once, because shards may start on different days.
night=${1:-$(date -u +%Y%m%d-%H%M%S)-$$}
folder=$store/nights/@name@/night-$night

case ${2:-} in
shard)
    cd "$work"
    # The signal before the time limit reaches only the first process.
    exec "$tribunal" job shard --store="$store" --night="$night" \
        --index=$((SLURM_ARRAY_TASK_ID - 1)) @arguments@ ;;
merge) exec "$tribunal" merge "$folder" --output "$folder/result" ;;
esac

fail() {
    printf 'error: %s\n' "$2" >&2
    exit "$1"
}

[ $# -eq 0 ] || [ -d "$folder" ] || fail 64 "there is no $folder; give no name for a new night"
{ mkdir -p "$folder" && touch "$folder/begun"; } || fail 69 "cannot write to $folder"
rm -rf "$folder/result" "$folder/merge.log"

array=$(sbatch --parsable --chdir="$folder" --output=shard-%a.log --open-mode=append \
    --array=1-@shards@%@parallel@ --signal=B:TERM@@warning@ "$0" "$night" shard) ||
    fail 69 "Slurm did not accept the shards"
array=${array%%;*}
printf 'night %s is job %s, in %s\n' "$night" "$array" "$folder" >&2

code=0
sbatch --wait --chdir="$folder" --output=merge.log --dependency="afterany:$array" \
    "$0" "$night" merge >/dev/null || code=$?
[ ! -e "$folder/merge.log" ] || cat "$folder/merge.log"
# The code of a merge that was refused or cancelled is no verdict.
[ -e "$folder/result/campaign.json" ] || fail 3 "the night has no result; see the logs in $folder"
exit "$code"
