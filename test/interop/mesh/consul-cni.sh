#!/bin/sh
# Stands in for HashiCorp's consul-cni plugin, which no distribution packages. Nomad passes it the wanted rules as JSON.
set -eu
PATH=$PATH:/usr/sbin

case ${CNI_COMMAND:-} in
  ADD) ;;
  DEL | CHECK) exit ;;
  VERSION) echo '{"cniVersion": "1.0.0", "supportedVersions": ["0.4.0", "1.0.0"]}'; exit ;;
  *) echo 'CNI consul-cni plugin v1.4.2' >&2; exit ;;
esac

wanted=$(echo "$CNI_ARGS" | tr ';' '\n' | sed -n 's/^CONSUL_IPTABLES_CONFIG=//p')
echo "$wanted" | jq --raw-output '
  "*nat",
  "-A OUTPUT -p udp -d \(.ConsulDNSIP) --dport 53 -j DNAT --to-destination \(.ConsulDNSIP):\(.ConsulDNSPort)",
  "-A OUTPUT -m owner --uid-owner \(.ProxyUserID) -j RETURN",
  "-A OUTPUT -p tcp ! -d 127.0.0.1 -j REDIRECT --to-ports \(.ProxyOutboundPort)",
  "-A PREROUTING -p tcp --dport \(.ExcludeInboundPorts[]?) -j RETURN",
  "-A PREROUTING -p tcp -j REDIRECT --to-ports \(.ProxyInboundPort)",
  "COMMIT"' | nsenter --net="$CNI_NETNS" iptables-restore
jq '.prevResult + {cniVersion}'
