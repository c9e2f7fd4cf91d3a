#!/usr/bin/env bash
# Unpacks Wine 10 of Debian 13 with its libraries into a folder, to be entered with chroot. Nothing is installed. The
# Wine 8 of Debian 12 cannot start our Node.js. Needs root and 1.3 GB.
#
#     scripts/get-wine.sh FOLDER
set -euo pipefail

root=$(realpath -m "${1:?usage: scripts/get-wine.sh FOLDER}")
[ ! -x "$root/usr/lib/wine/wine64" ] || exit 0
if [ -e "$root" ]; then
  echo "get-wine: $root exists and contains no Wine; name a new folder" >&2
  exit 1
fi

archive=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep '/debian/\?$' | head -n 1 || true)
if [ -z "$archive" ]; then
  echo 'get-wine: apt knows no archive of Debian here; run apt-get update on a Debian machine first' >&2
  exit 1
fi

# A run that is interrupted leaves nothing half done.
mkdir -p "$(dirname "$root")"
work=$(mktemp -d "$root.XXXXXX")
trap 'rm -rf "$work"' EXIT
new=$work/root
mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$new"/{dev,proc,scratch,usr/{bin,lib,lib64,sbin}}
for folder in bin lib lib64 sbin; do ln -s "usr/$folder" "$new/$folder"; done

echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive trixie main" >"$work/sources.list"
options=(-qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Acquire::Retries=3)
options+=(-o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache" -o Dir::State::status=/dev/null -o APT::Sandbox::User=root)
apt-get "${options[@]}" update
apt-get "${options[@]}" install --yes --download-only --no-install-recommends wine wine64 dash coreutils base-files
for package in "$work"/cache/archives/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar --extract --keep-directory-symlink --directory "$new"
done

# This script of the package makes zlib1.dll.
dpkg-deb --control "$work"/cache/archives/libwine_*.deb "$new/tmp/libwine"
chroot "$new" sh /tmp/libwine/postinst configure
mv "$new" "$root"
