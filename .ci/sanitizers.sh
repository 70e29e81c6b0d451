# shellcheck shell=bash
# Collects the sanitizer reports of all processes. A test can pass in spite of one: a daemon goes on
# after a data race, a quorum hides a node that crashed, and a leak is reported only at exit.

# watch_sanitizers: when the calling shell ends, it prints the reports, and fails if there is one.
watch_sanitizers() {
    sanitizer_logs=$(mktemp -d)
    chmod 1777 "$sanitizer_logs" # some tests run programs as another user
    # All of clang's sanitizers read this variable, and tests replace ASAN_OPTIONS and LSAN_OPTIONS.
    export UBSAN_OPTIONS=log_path=$sanitizer_logs/report:log_exe_name=1:print_cmdline=1:print_stacktrace=1
    trap print_sanitizer_reports EXIT
}

print_sanitizer_reports() {
    local status=$? log
    # A log may also hold mere notices, such as the one about the simulator's fibers.
    while read -r log; do
        printf '\n%s:\n' "${log##*/}"
        cat "$log"
        [ "$status" != 0 ] || status=1
    done < <(grep -rlE 'Sanitizer:|runtime error:' "$sanitizer_logs") >&2
    rm -rf "$sanitizer_logs"
    exit "$status"
}
