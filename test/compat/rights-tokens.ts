/** Tokens with which both products are asked the same, by name. Their rules are written as Consul 1.8.7 reads them. */

export const all = (resource: string, policy: string): string =>
  `${resource}_prefix "" { policy = "${policy}" }`
export const one = (resource: string, name: string, policy: string): string =>
  `${resource} "${name}" { policy = "${policy}" }`

export const rulesOfTokens: Readonly<Record<string, string>> = {
  'nothing at all': '',
  'one node': one('node', 'node-a', 'read'),
  'all nodes': all('node', 'read'),
  'one service': `${all('node', 'read')} ${one('service', 'svc-web', 'read')}`,
  'one service on one node': `${one('node', 'node-a', 'read')} ${one('service', 'svc-web', 'read')}`,
  'one service without nodes': one('service', 'svc-web', 'read'),
  'writing one service': `${all('node', 'read')} ${one('service', 'svc-web', 'write')}`,
  'all services without nodes': all('service', 'read'),
  'the whole catalog': `${all('node', 'read')} ${all('service', 'read')}`,
  'the catalog without one service': `${all('node', 'read')} ${all('service', 'read')} ${one('service', 'svc-db', 'deny')}`,
  'writing the whole catalog': `${all('node', 'write')} ${all('service', 'write')}`,
  'writing one node': `${one('node', 'node-a', 'write')} ${all('service', 'read')}`,
  'the node of the agent': `${one('node', 'server-1', 'write')} ${all('service', 'read')}`,
  'reading a folder': 'key_prefix "key-a/" { policy = "read" }',
  'writing a folder': 'key_prefix "key-a/" { policy = "write" }',
  'writing a folder but for one key':
    'key_prefix "key-a/" { policy = "write" } key "key-a/two" { policy = "deny" }',
  'listing a folder': 'key_prefix "key-a/" { policy = "list" }',
  'all keys but a folder': `${all('key', 'read')} key_prefix "key-a/" { policy = "deny" }`,
  'writing all keys': all('key', 'write'),
  'reading sessions': all('session', 'read'),
  'writing sessions of one node': one('session', 'node-a', 'write'),
  'reading queries': 'query_prefix "query-" { policy = "read" }',
  'writing queries': 'query_prefix "query-" { policy = "write" }',
  events: 'event "event-deploy" { policy = "write" }',
  'reading the agent': one('agent', 'server-1', 'read'),
  'writing the agent': one('agent', 'server-1', 'write'),
  'reading as an operator': 'operator = "read"',
  'writing as an operator': 'operator = "write"',
  'reading the keyring': 'keyring = "read"',
  'reading tokens': 'acl = "read"',
  'writing tokens': 'acl = "write"',
  'reading everything': ['agent', 'event', 'key', 'node', 'query', 'service', 'session']
    .map((name) => all(name, 'read'))
    .join(' '),
}
