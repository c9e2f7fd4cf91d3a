/** A mistyped value must stop the agent, instead of leaving it to run with another one. */
import { expect, test } from 'vitest'
import { client, load, write } from './loading.ts'

const loadFile = (content: string) => load(`${client} -config-file=${write('values.hcl', content)}`)
const grpc = 'ports { grpc = 8502 }'

test.each([
  ['connect { enabled = "flase" }', 'connect.enabled = "flase": expected true or false'],
  ['connect { ca_provider = 7 }', 'connect.ca_provider = 7: expected a text'],
  ['connect { ca_config = "24h" }', 'connect.ca_config: expected a block'],
  ['default_intention_policy = "Deny"', 'default_intention_policy: "Deny": expected allow or deny'],
  ['peering { enabled = "no" }', 'peering.enabled = "no": expected true or false'],
  ['ports { grpc = 70000 }', 'ports.grpc cannot be 70000. Must be at most 65535'],
  ['ports { grpc_tls = 70000 }', 'ports.grpc_tls cannot be 70000. Must be at most 65535'],
  [`${grpc} addresses { grpc = 7 }`, 'addresses.grpc = 7: expected a text'],
  [`${grpc} addresses { grpc = "nowhere" }`, 'addresses.grpc: invalid ip address: nowhere'],
  ['tls { grpc { tls_min_version = "9" } }', 'tls.grpc.tls_min_version: invalid TLS version'],
  ['tls { defaults { tls_min_version = "9" } }', 'tls.defaults.tls_min_version: invalid TLS version'],
  ['tls { grpc { use_auto_cert = "yes" } }', 'tls.grpc.use_auto_cert = "yes": expected true or false'],
  ['ports { sidecar_min_port = 30000 }', 'min_port = 30000 is above ports.sidecar_max_port = 21255; lower'],
  ['ports { sidecar_max_port = 70000 }', 'ports.sidecar_max_port cannot be 70000. Must be at most 65535'],
  ['ports { expose_max_port = "many" }', 'ports.expose_max_port = "many": expected a whole number'],
  ['service { name = "a", kind = "connect-proxy" }', 'DestinationServiceName must be non-empty'],
  ['service { name = "a", kind = "mesh-gateway" }', 'Port must be non-zero for a mesh-gateway'],
])('%s is an error', (content, problem) => {
  expect(loadFile(content).problems).toEqual([expect.stringContaining(problem)])
})

test.each([
  'connect { enabled = false, ca_provider = "aws-pca", ca_config { existing_arn = "a" } }',
  'config_entries { bootstrap = [{ kind = "sameness-group", name = "a" }] }',
  'default_intention_policy = ""',
  'peering { enabled = false }',
  'ports { grpc = -1, grpc_tls = 0 }',
  'ports { sidecar_min_port = 0, sidecar_max_port = 0, expose_min_port = 0 }',
  'service { name = "a", kind = "database", proxy {} }',
  'service { name = "a", kind = "ingress-gateway" }',
])('%s starts, as in Consul', (content) => {
  expect(loadFile(content).problems).toEqual([])
})
