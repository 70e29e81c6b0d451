#!/usr/bin/env bash
# Configures as ./quickstart does, with the packages that only ./check installs held away: on a bare
# machine they are missing.
#
#   quickstart_packages.sh SOURCES
set -euo pipefail
cd "$1"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# shellcheck source=.ci/packages.sh
. .ci/packages.sh
# The words of quickstart's own line.
read -r -a configure < <(grep '^configure_release' quickstart) || true
[ ${#configure[@]} -gt 0 ] || { echo "quickstart has no line that configures"; exit 1; }
"${configure[@]}" --no-warn-unused-cli -B "$scratch" -DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON \
    -DCMAKE_DISABLE_FIND_PACKAGE_rapidcheck=ON
