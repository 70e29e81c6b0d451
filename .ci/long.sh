# shellcheck shell=bash
# Sourced by ./check: the parts of --long. Each builds what it needs, so each runs by itself.

long_parts=(tests upgrades tidy packages asan fuzz soak damage tools backups seeds)

build_asan() {
    cmake --preset asan -Wno-dev >/dev/null
    cmake --build --preset asan -- --quiet
}

long_tests() {
    need_packages chromium prometheus
    build_release
    test_release -E '^released_'
}

long_upgrades() {
    build_release
    test_release -R '^released_'
}

long_tidy() {
    build_release
    tests/tidy/clang_tidy.sh build
}

long_packages() {
    need_packages lintian debootstrap systemd-container
    cmake --workflow --preset package >/dev/null
    lintian --allow-root --fail-on error,warning build-package/*.deb
    /usr/bin/python3 -B tests/packages/packages_test.py build-package
    # 77: no hosts can be made here
    /usr/bin/python3 -B tests/hosts/newcomer_test.py build-package || [ $? = 77 ]
}

long_asan() {
    need_packages chromium prometheus
    build_asan
    ctest --preset asan -j 2
    build-asan/tests/dyn-sim --seeds 200000..202000 --jobs 2
}

long_fuzz() {
    tests/fuzz/run --build build/fuzz --seconds 600 --jobs 2
    build_asan
    /usr/bin/python3 -B tests/fuzz/hostile.py build-asan/bin --seconds 600 --memory 3000
}

long_soak() {
    build_release
    tests/cluster/soak --bin build/bin --minutes 60
}

long_damage() {
    build_release
    tests/cluster/campaign --bin build/bin --seeds 1..300 --jobs 2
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

long_seeds() {
    build_release
    build/tests/dyn-sim --planted --scenario tests/sim/scenarios/*.txt
    build/tests/dyn-sim --seeds 100000..150000 --jobs 2
}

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
        # In a condition, the shell would ignore -e for the whole part.
        set +e
        (set -e; "long_$part")
        case $? in
            0) result=passed ;;
            130) exit 130 ;;
            *) result=FAILED failed=1 ;;
        esac
        set -e
        results+=("$part" "$result" $(((SECONDS - began + 30) / 60)))
    done
    say "Long: results"
    printf '%-9s %s %4d min\n' "${results[@]}"
    return "$failed"
}
