#!/usr/bin/env bash
# Unpacks the programs that ours is compared with into .peers/: Consul, serf and etcd, as Debian packages them.
# Nothing is installed. The archive is the one that this machine's apt asks already, for two more of its suites.
# If it no longer has the older suite, that comes from archive.debian.org, or from the mirror in DEBIAN_ARCHIVE.
#
#     scripts/get-peers.sh     prints the folder with the programs
set -euo pipefail
cd "$(dirname "$0")/.."

programs=(consul serf etcd etcdctl prometheus)
bin=$PWD/.peers/root/usr/bin
complete() { for program in "${programs[@]}"; do [ -x "$bin/$program" ] || return 1; done; }
if complete; then
  echo "$bin"
  exit
fi

archive=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep '/debian/\?$' | head -n 1 || true)
if [ -z "$archive" ]; then
  echo 'get-peers: apt knows no archive of Debian here; run apt-get update on a Debian machine first' >&2
  exit 1
fi

# A folder of its own until all is there: a run that is interrupted leaves nothing half done.
mkdir -p .peers
work=$(mktemp -d "$PWD/.peers/new.XXXXXX")
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"

# The keys of a release move to a second keyring some time after its support has ended.
keys=/usr/share/keyrings/debian-archive

# Downloads packages of one suite with apt, whose own lists stay as they are.
download() {
  local from=$1 suite=$2 apt=$work/$2
  shift 2
  rm -rf "$apt"
  mkdir -p "$apt/lists/partial" "$apt/cache/archives/partial"
  echo "deb [signed-by=$keys-keyring.gpg,$keys-removed-keys.gpg] $from $suite main" >"$apt/sources.list"
  local options=(-q -o "Dir::Etc::SourceList=$apt/sources.list" -o Dir::Etc::SourceParts=/dev/null)
  options+=(-o "Dir::State::Lists=$apt/lists" -o "Dir::Cache=$apt/cache" -o APT::Sandbox::User=root -o Acquire::Retries=3)
  # What is installed here must not decide which version is taken.
  options+=(-o Dir::State::status=/dev/null)
  { apt-get "${options[@]}" update && (cd "$apt" && apt-get "${options[@]}" download "$@"); } >"$apt/log" 2>&1 ||
    { tail -n 5 "$apt/log" >&2; return 1; }
  for package in "$apt"/*.deb; do dpkg-deb --extract "$package" "$work/root" || return; done
}

# The last Consul under a free licence in Debian is in bullseye, and so is the last Prometheus that asks Consul.
# Its support has ended, so mirrors may drop it at any time.
download "$archive" bullseye consul prometheus ||
  download "${DEBIAN_ARCHIVE:-http://archive.debian.org/debian}" bullseye consul prometheus
download "$archive" trixie serf etcd-server etcd-client
rm -rf .peers/root
mv "$work/root" .peers/root
complete || { echo "get-peers: the packages do not hold all of ${programs[*]}" >&2; exit 1; }
echo "$bin"
