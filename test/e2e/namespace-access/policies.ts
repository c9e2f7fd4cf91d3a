/** Commands that create the policies of a pipeline, a host, DNS, alerts and metrics, beside those of docs/namespaces.md. */
export const morePolicies: string = `
proconsul acl policy create -name=promote -rules='
namespace "dev"  { key_prefix "config/" { policy = "list" } }
namespace "prod" {
  key_prefix "config/" { policy = "write" }
  service_prefix ""    { policy = "read" }
  node_prefix ""       { policy = "read" }
}'

proconsul acl policy create -name=host-web-1 -rules='
node "web-1"      { policy = "write" }
service_prefix "" { policy = "read" }'

proconsul acl policy create -name=dns-dev -rules='
service "consul"     { policy = "read" }
node_prefix "server" { policy = "read" }
namespace "dev" {
  service_prefix "" { policy = "read" }
  node_prefix ""    { policy = "read" }
  query_prefix ""   { policy = "read" }
}'

proconsul acl policy create -name=alerts-everywhere -rules='
operator = "read"
service_prefix "" { policy = "read" }
node_prefix ""    { policy = "read" }
namespace_prefix "" {
  service_prefix "" { policy = "read" }
  node_prefix ""    { policy = "read" }
}'

proconsul acl policy create -name=metrics-everywhere -rules='
agent_prefix ""   { policy = "read" }
service_prefix "" { policy = "read" }
node_prefix ""    { policy = "read" }
namespace_prefix "" {
  service_prefix "" { policy = "read" }
  node_prefix ""    { policy = "read" }
}'

proconsul acl policy create -name=no-secrets -rules='
key_prefix "secrets/" { policy = "deny" }
namespace_prefix "" {
  key_prefix "secrets/" { policy = "deny" }
}'

proconsul acl binding-rule create -method=company -bind-type=policy -bind-name=team-dev -selector='developers in list.groups'
`
