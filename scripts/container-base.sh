#!/bin/sh
# Makes a local image that stands in for node:26-slim where no image can be pulled: a shell and a few tools of
# this Debian machine, its Node.js, npm, and the certificates and registry that npm uses here.
#
#     scripts/container-base.sh TAG
#     docker build --build-arg BASE=TAG .
#
# Whatever is built on it carries the label `proconsul.base=TAG`.
set -eu

tag=${1:?usage: scripts/container-base.sh TAG}
project=$(cd "$(dirname "$0")/.." && pwd -P)
node=$(node -p process.execPath)
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

mkdir -p "$root/usr/local/bin" "$root/usr/local/etc"
"$project/scripts/package/copy-tools.sh" "$root" "$node" sh env bash basename busybox cat chmod chown chroot cp curl \
  dirname dpkg-query grep gzip id jq ldd ln mkdir mktemp nc.openbsd pgrep readlink rm setpriv sort strip tar tini tr uname
cp -L "$node" "$root/usr/local/bin/node"
# A part of glibc that only the bundler loads.
cp -L --parents "$(ldd "$node" | grep -o '/[^ ]*/libc\.so' | sed 's/libc\.so/librt.so.1/')" "$root"
# The image names the packages that its tools come from, and has their licences.
cp -rL --parents /etc/os-release /usr/share/common-licenses /usr/share/doc/*/copyright /var/lib/dpkg/status \
  /var/lib/dpkg/info/format /var/lib/dpkg/info/*.list "$root"
npm install --global --prefix "$root/usr/local" --loglevel=error npm@11

printf '%s\n' root:x:0:0::/root:/bin/sh node:x:1000:1000::/home/node:/bin/sh >"$root/etc/passwd"
printf '%s\n' root:x:0: node:x:1000: >"$root/etc/group"
{
  echo cafile=/etc/ssl/certs/ca-certificates.crt
  for setting in registry https-proxy; do echo "$setting=$(npm config get "$setting")"; done
} >"$root/usr/local/etc/npmrc"

tar --create --directory "$root" --owner=0 --group=0 . |
  docker import --change "LABEL proconsul.base=$tag" - "$tag"
