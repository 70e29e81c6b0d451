# Sourced by ./quickstart and ./check: what the build and the tests need from Debian 12, and how it
# gets there. Does nothing, and asks for nothing, when all of it is installed.

build_packages=(
    libc6-dev ninja-build pkg-config ccache
    libcli11-dev libzmq3-dev cppzmq-dev libsodium-dev libmsgpack-cxx-dev libdb5.3++-dev
    libjemalloc-dev libxxhash-dev libmd-dev nlohmann-json3-dev libtomlplusplus-dev libfmt-dev
    zlib1g-dev libevent-dev libhttp-parser-dev liblua5.1-0-dev librocksdb-dev
    dpkg-dev file
)
quickstart_packages=(jq python3)
test_packages=(
    libgtest-dev libgmock-dev librapidcheck-dev libfaketime libnghttp2-dev
    clang-22 clang-format-22 libclang-rt-22-dev g++-12
    python3 python3-zmq python3-msgpack python3-hypothesis valgrind mandoc bash-completion zsh fish jq procps
    strace systemd curl abigail-tools python3-pip gnuplot-nox
    gunicorn python3-flask python3-django python3-gevent python3-yaml iproute2
    redis-server python3-redis python3-flask-session python3-django-redis
)
lint_packages=(clang-tidy-22 shellcheck pyflakes3 mypy)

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

# need_version PROGRAM LEAST OPTION: Debian 12 has these programs only in older versions, so they are
# checked and not installed. OPTION makes the program print its version.
need_version() {
    local found
    command -v "$1" >/dev/null || die "needs $1 $2 or later, and there is none in PATH; install it first"
    found=$("$1" "$3" | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p)
    printf '%s\n' "$2" "$found" | sort --version-sort --check=quiet ||
        die "needs $1 $2 or later, but $(command -v "$1") is $found; put a newer one first in PATH"
}

need_toolchain() {
    need_version g++ 16 -dumpversion
    need_version cmake 4.4 --version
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

# configure_release [OPTION...]: warnings are errors only with the compiler that CI uses.
configure_release() {
    local strict=OFF
    [[ $(g++ -dumpfullversion) != 16.* ]] || strict=ON
    cmake --preset release -DDYNAMO_WERROR=$strict "$@" >/dev/null
}
