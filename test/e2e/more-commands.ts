/** Variants of the manual's commands that no page shows. They run on its cluster, after those of the pages. */
export const moreCommands: string = `
agent=http://127.0.0.1:8500/v1

curl -X PUT $agent/agent/check/register -d '{"Name": "port", "ServiceID": "shop", "TCP": "127.0.0.1:8080", "Interval": "10s"}'
curl -X PUT $agent/agent/check/register -d '{"Name": "ready", "ServiceID": "shop", "HTTP": "http://127.0.0.1:8080/health",
  "Interval": "10s", "PassingStatuses": [200, 401], "BodyContains": "well"}'
curl -X PUT $agent/agent/check/run/ready
proconsul maint -enable -service=shop -reason="new disks"
proconsul maint -enable -reason="new disks"
proconsul maint
proconsul maint -disable
proconsul maint -disable -service=shop
curl -X PUT $agent/agent/service/register -d '{"ID": "shop-1", "Name": "shop", "Tags": ["blue"], "Meta": {"version": "2"}}'
curl -X PUT $agent/agent/service/deregister/shop-1

id=$(curl -X POST $agent/query -d '{"Name": "near", "Service": {"Service": "shop", "OnlyPassing": true}, "DNS": {"TTL": "10s"}}' | jq -r .ID)
curl "$agent/query/near/execute?limit=3"
curl -X PUT "$agent/query/$id" -d '{"Name": "near", "Service": {"Service": "shop", "Failover": {"NearestN": 2}}}'
curl "$agent/health/service/shop?passing&near=_agent"
proconsul event -name=restart -node='^web-'
proconsul event -name=restart -service='^shop$' -tag='^blue$'

curl "$agent/kv/config/?recurse"
curl "$agent/kv/config/port?history"
proconsul kv history config/port
curl -X PUT "$agent/kv/workers/8?expire=1h" -d busy
proconsul kv get -detailed workers/8
proconsul kv search -ignore-case BUSY workers
session=$(curl -X PUT $agent/session/create | jq -r .ID)
curl -X PUT "$agent/kv/jobs/shared/.lock?acquire=$session&flags=3304740253564472344" -d host-1
curl -X PUT "$agent/kv/jobs/shared/.lock?release=$session&flags=3304740253564472344" -d host-1
proconsul lock jobs/shared true

curl -X PUT $agent/catalog/override -d '{"Node": "web-1", "ServiceID": "shop", "Weights": {"Passing": 5}, "TTL": "2h"}'
curl $agent/catalog/overrides
proconsul services override -name=shop
curl -X DELETE "$agent/catalog/override?node=web-1&service-id=shop&part=weights"

proconsul namespace create -name=live -production
proconsul namespace list
proconsul namespace update -name=live -production=false
proconsul namespace delete -force live

proconsul health history -service=shop -filter='To == critical'
curl "$agent/health/history?service=shop&since=24h"
curl "$agent/health/traffic-changes?service=shop"
for query in 'services&gone' 'instances&service=shop' 'nodes&failing'; do curl "$agent/health/timelines?of=$query"; done
curl -X PUT -d '{"Node": "host-2", "ServiceID": "cart-1"}' "$agent/catalog/deregister?cause=crashed&exit-code=1&output=no%20database"
proconsul notifications silence
proconsul notifications list
`
