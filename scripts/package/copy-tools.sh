#!/bin/sh
# Copies programs of this machine, with the libraries that they and FILE need, to an empty root file system.
#
#     scripts/package/copy-tools.sh ROOT FILE TOOL...
set -eu

root=$1 file=$2
shift 2
mkdir -p "$root/etc/ssl/certs" "$root/usr/bin" "$root/usr/lib" "$root/usr/sbin"
mkdir -p -m 1777 "$root/tmp"
# Where /bin is a part of /usr here, it is there too.
for folder in bin lib lib64 sbin; do
  [ ! -L "/$folder" ] || [ -e "$root/$folder" ] || { mkdir -p "$root/usr/$folder" && ln -s "usr/$folder" "$root/$folder"; }
done
tools=$(for tool; do command -v "$tool" || { echo "copy-tools: there is no $tool here" >&2; exit 1; }; done)
# The system's libraries come first. The new root would not find those of a toolchain that /etc/ld.so.conf adds.
system=$(dirname "$(ldd "$file" | grep -o '/[^ ]*/libc\.so')")
# shellcheck disable=SC2086 # one word for each tool
libraries=$(LD_LIBRARY_PATH=$system ldd "$file" $tools 2>/dev/null | grep -o '/[^ :]* (' | tr -d ' (' | sort -u)
# shellcheck disable=SC2086
cp -L --parents $tools $libraries "$root"
cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs"
