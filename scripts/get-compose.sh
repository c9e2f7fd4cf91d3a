#!/usr/bin/env bash
# Installs Docker Compose 2 into .peers/, from conda-forge. Debian 12 has only Compose 1, which describes ports differently.
#
#     scripts/get-compose.sh     prints the program
set -euo pipefail
cd "$(dirname "$0")/.."

folder=$PWD/.peers/compose
[ -x "$folder/bin/docker-compose" ] ||
  micromamba create --yes --quiet --no-deps --prefix "$folder" --channel conda-forge docker-compose=2 >&2
echo "$folder/bin/docker-compose"
