# Short names for common commands. `.ci/run` needs none of them.

# Run the gate, which changes no source file.
verify *flags:
    bash .ci/run {{flags}}

# Run the tests that `cargo test` leaves to the gate.
slow-tests:
    .ci/slow-tests

# Format, and apply the fixes that clippy suggests.
fix:
    cargo fmt --all
    cargo clippy --workspace --all-targets --fix --allow-dirty

# Pack the program with its manual, man pages and completions into target/archive.
archive:
    cargo build --profile dist --locked -p tribunal
    scripts/release/archive target/dist/tribunal target/archive

# Run a short part of the nightly tests; for flags see `scripts/nightly/run --help`.
nightly *flags:
    scripts/nightly/run --runs 3 --time-limit 10s {{flags}}

# Compare the checkers with brute-force oracles on a million histories of each model; for flags see `scripts/measure/oracles --help`.
oracles *flags:
    scripts/measure/oracles {{flags}}

# Test the exit codes on a server with defects; for flags see `.ci/matrix/main.py --help`.
matrix *flags:
    cargo build --release --locked
    .ci/matrix/main.py target/release/tribunal {{flags}}

# Compare the direct reader of histories with the general one on many mutated files.
readers:
    cargo test -p tribunal-history --lib --release --locked -- --ignored the_direct_reader_agrees_on_many_files

# Measure the page of a run with a million operations in Chromium.
page-speed:
    TRIBUNAL_REQUIRE_BROWSER=1 cargo test -p tribunal-reports --test outputs --locked -- --ignored --nocapture speed_with_a_million

# Check on thousands of runs that their recorded plans repeat them event for event.
written-down:
    cargo test -p tribunal-runner --lib --release --locked -- --ignored thousands_of_recorded_plans

# Shrink a thousand failing runs for `time` each, and repeat each result in a new process.
shrinks time="1s":
    TRIBUNAL_SHRINK_FOR={{time}} cargo test -p tribunal --test black_box --release --locked -- --ignored --nocapture a_thousand_failing

# Run the runner's example as a package of its own, which depends on the last commit through git.
example:
    scripts/nightly/example

# Compare the public items with those of a release, by default d1c4bebe (needs `cargo install cargo-semver-checks`).
semver *release:
    scripts/nightly/semver {{release}}

# Check the workflows against the schema of GitHub Actions (needs `cargo install action-validator`).
workflows:
    for workflow in .github/workflows/*.yml; do action-validator "$workflow" || exit 1; done
