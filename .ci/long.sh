# shellcheck shell=bash
# Sourced by ./check: the parts of --long. Each builds what it needs, so each runs by itself.
# shellcheck disable=SC2154  # ./check and packages.sh set the other variables

# shellcheck source=.ci/sanitizers.sh
. .ci/sanitizers.sh

long_parts=(tests timeouts last_upgrade upgrades gate tidy packages debian13 asan_unit asan asan_tools
            tsan fuzz hostile soak damage tools backups troubles seeds1 seeds2 seeds3)
long_test_packages=(chromium haproxy prometheus prometheus-redis-exporter php-cli php-redis
                    php-laravel-framework php-symfony-cache ruby ruby-redis ruby-rack-attack)
last_release=9fd86d5d
mapfile -t engines <tests/support/engines.txt

# build_preset NAME [TARGET...]
build_preset() {
    need_packages llvm-22  # without its symbolizer, a sanitizer reports only addresses
    cmake --preset "$1" >/dev/null
    cmake --build --preset "$1" -- --quiet "${@:2}"
}

long_tests() {
    need_packages "${long_test_packages[@]}"
    build_release
    test_release -L long -E '^released_'
}

# One at a time: a default timeout is meant for a machine that is not overloaded.
long_timeouts() {
    build_release
    DYN_TEST_DEFAULT_TIMEOUT=1 run_ctest release -L no_errors
}

long_last_upgrade() {
    build_release
    test_release -R "^released_upgrade_$last_release"
}

long_upgrades() {
    build_release
    test_release -R '^released_'
}

long_gate() {
    local commit status=0
    need_packages prometheus
    build_release
    for commit in f816c226 4d7ecbe4 9fd86d5d; do
        say "The tests of $commit"
        may_skip tests/release/gate.py build/bin "$commit" || status=1
    done
    say "The manual of $commit"
    may_skip tests/release/compare.py build/bin "$commit" || status=1
    return "$status"
}

long_tidy() {
    need_packages "${lint_packages[@]}"
    /usr/bin/python3 -B tests/tidy/lint.py --each
}

long_packages() {
    need_packages lintian debootstrap systemd-container
    cmake --workflow --preset package >/dev/null
    lintian --allow-root --fail-on error,warning build-package/*.deb
    may_skip /usr/bin/python3 -B tests/packages/packages_test.py build-package
    may_skip /usr/bin/python3 -B tests/hosts/newcomer_test.py build-package
}

# With the RocksDB of Debian 13, 4d7ecbe4 wrote table files of another format than later releases.
long_debian13() {
    need_packages debootstrap
    as_root tests/hosts/quickstart_on trixie "$last_release" 4d7ecbe4
}

# print_traces BUILD FIRST LAST: a line for each seed, so that a difference names its seed.
print_traces() {
    # shellcheck disable=SC2016  # the inner shell expands them
    seq "$2" "$3" | xargs -P 2 -n 1 bash -c '
        summary=$("$0" --seeds "$1..$1" --jobs 1) || { echo "$summary" >&2; exit 255; }
        echo "seed $1: $(grep -o "traces .*" <<<"$summary")"' "$1/tests/dyn-sim" | sort
}

# asan_seeds FIRST LAST: they must run as with g++, or a failing seed could not be replayed under ASan.
asan_seeds() {
    build_release
    say "The seeds $1..$2, with g++ and under the sanitizers"
    print_traces build "$1" "$2" >"$scratch/g++"
    print_traces build-asan "$1" "$2" >"$scratch/clang"
    diff "$scratch/g++" "$scratch/clang" ||
        die "these seeds run differently with g++ and clang; compare their output with --replay"
}

long_asan_unit() {
    build_preset asan unit_tests dyn-sim
    run_ctest asan -j 3 -L unit
    build-asan/tests/dyn-sim --seeds 1..100 --jobs 2
}

long_asan() {
    build_preset asan
    run_ctest asan -j 2 -LE 'cluster|unit'
    asan_seeds 200000 201000
}

long_asan_tools() {
    need_packages "${long_test_packages[@]}"
    build_preset asan
    run_ctest asan -j 4 -L cluster -E '^released_(upgrade|repair|missed_node|deadlines|registers)'
}

# What has threads: the loops, the transport, the engine's helpers, the library, and tools that use
# it from several threads. The core and the simulator have none.
long_tsan() {
    local units=(shell_loop_test shell_transport_test storage_bdb_test storage_bdb_repack_test
                 storage_bdb_read_ahead_test storage_rocks_test client_test resources_test)
    local others=(dynamod_test dynamod_loops_test 'dynamod_syncs_test_.*' programs_cpp cli_cluster_batches
                  cli_cluster_dumps cli_cluster_http redis_guards cli_cluster_locks cli_cluster_watches
                  cli_cluster_rocksnode)
    build_preset tsan dynamod dynamo_rocks dyn dyn-bench dyn-http dyn-redis slow_disk library_test \
        shell_tests storage_tests client_tests
    local IFS='|'
    run_ctest tsan -j 2 -R "^(${units[*]}|${others[*]})\$"
}

long_fuzz() {
    tests/fuzz/run --build build/fuzz --seconds 240 --jobs 2
}

long_hostile() {
    build_preset asan dynamod dyn dyn-bench
    /usr/bin/python3 -B tests/fuzz/hostile.py build-asan/bin --seconds 600 --memory 3000
}

# for_each_engine COMMAND...: a failure with one engine must not hide those with the next.
for_each_engine() {
    local engine status=0
    for engine in "${engines[@]}"; do
        say "With $engine"
        may_skip "$@" --engine "$engine" || status=1
    done
    return "$status"
}

long_soak() {
    build_release
    for_each_engine tests/cluster/soak --bin build/bin --minutes 25
}

long_damage() {
    build_release
    for_each_engine tests/cluster/campaign --bin build/bin --seeds 1..300 --jobs 2
}

long_tools() {
    build_release
    DYN_SHOP_REQUESTS=100000 DYN_SHOP_FAULTS=50 /usr/bin/python3 -B tests/programs/web_test.py build/bin Shop
    DYN_MODEL_MINUTES=30 /usr/bin/python3 -B tests/cli/model_test.py build/bin
}

long_backups() {
    build_release
    DYN_MODEL_MINUTES=30 /usr/bin/python3 -B tests/cli/backup_model_test.py build/bin
}

long_troubles() {
    build_preset asan dynamod dyn dyn-bench dyn-http dyn-redis
    DYN_MODEL_MINUTES=30 /usr/bin/python3 -B tests/cli/troubles_test.py build-asan/bin
}

run_seeds() {
    build_release
    build/tests/dyn-sim --seeds "$1" --jobs 2
}

long_seeds1() { run_seeds 100000..116666; }
long_seeds2() { run_seeds 116667..133333; }
long_seeds3() { run_seeds 133334..150000; }

# run_long [PART...]: goes on after a part that fails, and ends with the result of each.
run_long() {
    local part began result results=() failed=0
    [ $# -gt 0 ] || set -- "${long_parts[@]}"
    for part in "$@"; do
        declare -F "long_$part" >/dev/null || die "--long has no part $part; it has: ${long_parts[*]}"
    done
    for part in "$@"; do
        say "Long: $part"
        began=$SECONDS
        : >"$skipped"
        # In a condition, the shell would ignore -e for the whole part.
        set +e
        (set -e; watch_sanitizers; "long_$part")
        case $? in
            0) result=passed ;;
            130) exit 130 ;;
            *) result=FAILED failed=1 ;;
        esac
        set -e
        [ ! -s "$skipped" ] || result+=", but SKIPPED: $(paste -s -d ' ' "$skipped")"
        results+=("$part" $(((SECONDS - began + 30) / 60)) "$result")
    done
    say "Long: results"
    printf '%-12s %4d min  %s\n' "${results[@]}"
    return "$failed"
}
