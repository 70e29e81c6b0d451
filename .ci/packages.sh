# Sourced by ./quickstart and ./check: what the build and the tests need from Debian 12, and how it
# gets there. Does nothing, and asks for nothing, when all of it is installed.

build_packages=(
    g++ cmake ninja-build pkg-config ccache
    libcli11-dev libzmq3-dev cppzmq-dev libsodium-dev libmsgpack-cxx-dev libdb5.3++-dev
    libjemalloc-dev libxxhash-dev libmd-dev nlohmann-json3-dev libtomlplusplus-dev libfmt-dev
    zlib1g-dev libevent-dev libhttp-parser-dev liblua5.1-0-dev librocksdb-dev
    dpkg-dev file
)
quickstart_packages=(jq python3)
test_packages=(
    libgtest-dev libgmock-dev librapidcheck-dev libfaketime
    clang-19 clang-format-19 libclang-rt-19-dev
    python3 python3-zmq python3-msgpack python3-hypothesis valgrind mandoc bash-completion zsh fish jq procps
    strace systemd curl abigail-tools python3-pip gnuplot-nox
    gunicorn python3-flask python3-django python3-gevent python3-yaml iproute2
    redis-server python3-redis python3-flask-session python3-django-redis
)
lint_packages=(clang-tidy-22 shellcheck pyflakes3 mypy)
# Debian's Node leaves npm to a package of its own; where another Node brings npm along, the two
# exclude each other.
command -v node >/dev/null || test_packages+=(nodejs)
command -v npm >/dev/null || test_packages+=(npm)

say() { printf '\n\033[1m%s\033[0m\n' "$*"; }
die() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }

as_root() {
    if [ "$(id -u)" -eq 0 ]; then
        "$@"
    elif command -v sudo >/dev/null; then
        sudo "$@"
    else
        die "needs root to run: $* (log in as root, or install sudo)"
    fi
}

# need_packages NAME...: installs those that are missing.
need_packages() {
    local missing=() name
    for name in "$@"; do
        dpkg-query -W -f '${db:Status-Status}\n' "$name" 2>/dev/null | grep -qx installed ||
            missing+=("$name")
    done
    [ ${#missing[@]} -eq 0 ] && return 0
    if ! command -v apt-get >/dev/null; then
        say "This is no Debian, so nothing is installed. Debian would need: ${missing[*]}"
        return 0
    fi
    say "Installing ${#missing[@]} packages: ${missing[*]}"
    as_root apt-get update -qq
    if ! grep -qx VERSION_CODENAME=bookworm /etc/os-release; then
        # Other releases name some packages differently. CMake says if a library is missing.
        for name in "${!missing[@]}"; do
            apt-get install -s "${missing[name]}" >/dev/null 2>&1 && continue
            echo "no package ${missing[name]} here; going on without it"
            unset 'missing[name]'
        done
    fi
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        "${missing[@]}" >/dev/null
}

# configure_release [OPTION...]: warnings are errors only with the compiler of Debian 12.
configure_release() {
    local strict=OFF
    [ "$(g++ -dumpversion)" != 12 ] || strict=ON
    cmake --preset release -Wno-dev -DDYNAMO_WERROR=$strict "$@" >/dev/null
}
