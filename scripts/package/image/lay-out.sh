#!/bin/sh
# Gives a root file system that has the executable and its tools the users, folders and commands of Consul's image.
#
#     scripts/package/image/lay-out.sh ROOT
set -eu

here=$(cd "$(dirname "$0")" && pwd)
cd "$1"
cp "$here/../../../bin/container-entrypoint" "$here/docker-entrypoint.sh" usr/local/bin/
cp "$here/nc" usr/bin/
# Whatever is there already stays.
chroot . "$(command -v busybox)" --install -s 2>/dev/null || true
ln -s proconsul usr/local/bin/consul
ln -sf /usr/local/bin/proconsul bin/consul

# The user consul has the numbers that it has in Consul's image, so it shares its group with node.
printf '%s\n' root:x:0:0::/root:/bin/sh node:x:1000:1000::/home/node:/bin/sh consul:x:100:1000::/home/consul:/bin/sh >etc/passwd
printf '%s\n' root:x:0: node:x:1000: consul:x:1000: >etc/group
echo 'hosts: files dns' >etc/nsswitch.conf

mkdir -p root home/node home/consul
mkdir -m 775 consul consul/config
# A new volume gets this owner and mode, so every --user can write it.
mkdir -m 1777 consul/data
chown -R 1000:1000 consul home/node
chown 100:1000 home/consul
