#!/bin/sh
# Runs clang-tidy-19 with .clang-tidy over the sources of libdynamo, daemon and cli, or over the
# files that are named. Unlike lint.py by itself, it exempts no file.
#
#     usage: clang_tidy.sh BUILD_DIRECTORY [FILE...]
#
# Exits with 77 where there is no clang-tidy-19.
set -eu
if [ $# -lt 1 ]; then
    sed -n 's/^# \{0,1\}//; 2,7p' "$0" >&2
    exit 2
fi
build=$(realpath -m "$1")
shift
if ! command -v clang-tidy-19 > /dev/null; then
    echo "skipped: no clang-tidy-19 (apt-get install clang-tidy-19)"
    exit 77
fi
cd "$(dirname "$0")/../.."
[ $# -eq 0 ] || exec tests/tidy/lint.py --build "$build" --no-exempt "$@"
exec find libdynamo daemon cli -name '*.cc' \
    -exec tests/tidy/lint.py --build "$build" --no-exempt {} +
