#!/usr/bin/env bash
# Runs four Docker engines as the hosts node-1 to node-4, until its input ends. They have namespaces of their own, without a
# route to the outside, so the engine of this machine never joins a swarm. As root:
#
#     swarm.sh FOLDER      engine N has the address 192.168.69.N, and the socket FOLDER/N.sock
set -euo pipefail
[ $$ = 1 ] || exec unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$@"
folder=$1

mount -t tmpfs tmpfs /run
ip link add hosts up type bridge
for n in 1 2 3 4; do
  ip netns add "node-$n"
  ip link add "to-$n" up master hosts type veth peer name eth0 netns "node-$n"
  printf '%s\n' 'link set lo up' "addr add 192.168.69.$n/24 dev eth0" 'link set eth0 up' | ip -netns "node-$n" -batch -
  echo '{}' >"$folder/$n.json"
  nsenter "--net=/run/netns/node-$n" unshare --uts --mount sh -ec '
    hostname "$0"; mount -t tmpfs tmpfs /run; mount --make-rshared /
    exec dockerd --config-file="$1.json" --data-root="$1" --host="unix://$1.sock"' "node-$n" "$folder/$n" >"$folder/$n.log" 2>&1 &
  engines+=($!)
done

cat
kill "${engines[@]}"
wait
