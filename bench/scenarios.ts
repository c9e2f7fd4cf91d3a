import type { BenchCluster } from './clusters.ts'
import { registerPatiently } from './wake-ups.ts'

export interface Scenario {
  readonly name: string
  readonly at: 'leader' | 'follower' | 'client'
  /** The server that the client agent must use. */
  readonly via?: 'leader' | 'follower'
  /** 64 unless given. */
  readonly connections?: number
  /** In each slice; 2,500 unless given. */
  readonly requests?: number
  /** The table also shows the memory of the agent that got the requests. */
  readonly showsMemory?: true
  /** A path of Consul's API, or a wrk script in this folder. */
  readonly path?: string
  readonly script?: string
  /** The equivalent for etcd, if there is one. */
  readonly etcdScript?: string
  /** Over HTTPS: on connections that stay open, on a new one for each request, or from a program in Go. */
  readonly tls?: 'kept' | 'handshakes' | 'go'
}

export const putThroughClient: Scenario = {
  name: 'Put through a client agent, to the leader',
  at: 'client',
  via: 'leader',
  script: 'put.lua',
}
export const putAtLeader: Scenario = {
  name: 'Put, leader',
  at: 'leader',
  script: 'put.lua',
  etcdScript: 'etcd-put.lua',
  showsMemory: true,
}

export const scenarios: readonly Scenario[] = [
  putThroughClient,
  {
    name: 'Get through a client agent, from the leader',
    at: 'client',
    via: 'leader',
    script: 'get-distinct.lua',
  },
  {
    name: 'Get through a client agent, from a follower',
    at: 'client',
    via: 'follower',
    script: 'get-distinct.lua',
    showsMemory: true,
  },
  { name: 'Put, follower', at: 'follower', script: 'put.lua', etcdScript: 'etcd-put.lua' },
  putAtLeader,
  {
    name: 'Put, one connection',
    at: 'leader',
    connections: 1,
    requests: 200,
    script: 'put.lua',
    etcdScript: 'etcd-put.lua',
  },
  {
    name: 'Transaction of 50 keys, 8 connections',
    at: 'leader',
    connections: 8,
    requests: 100,
    script: 'transaction.lua',
    etcdScript: 'etcd-transaction.lua',
  },
  { name: 'Get, default, leader', at: 'leader', path: '/v1/kv/read', etcdScript: 'etcd-get.lua' },
  { name: 'Get, default, follower', at: 'follower', path: '/v1/kv/read', etcdScript: 'etcd-get.lua' },
  {
    name: 'Get, default, one connection',
    at: 'leader',
    connections: 1,
    requests: 500,
    path: '/v1/kv/read',
    etcdScript: 'etcd-get.lua',
  },
  { name: 'Get, stale, follower', at: 'follower', path: '/v1/kv/read?stale' },
  { name: 'Get, consistent, leader', at: 'leader', path: '/v1/kv/read?consistent' },
  {
    name: 'Get, consistent, one connection',
    at: 'leader',
    connections: 1,
    requests: 500,
    path: '/v1/kv/read?consistent',
  },
  { name: 'Health, 10 instances, leader', at: 'leader', path: '/v1/health/service/ten?passing' },
  { name: 'Health, 50 instances, leader', at: 'leader', path: '/v1/health/service/fifty?passing' },
  { name: 'Catalog, list of 1,000 services', at: 'leader', requests: 500, path: '/v1/catalog/services' },
  { name: 'Register', at: 'leader', requests: 1_000, script: 'register.lua' },
  { name: 'Register with a check', at: 'leader', requests: 1_000, script: 'register-check.lua' },
  {
    name: 'Register through a client agent, to the leader',
    at: 'client',
    via: 'leader',
    requests: 1_000,
    script: 'register.lua',
  },
  { name: 'TLS, stale key', at: 'follower', path: '/v1/kv/read?stale', tls: 'kept' },
  { name: 'TLS, stale key, from Go', at: 'follower', path: '/v1/kv/read?stale', tls: 'go' },
  { name: 'TLS, 50 instances', at: 'leader', path: '/v1/health/service/fifty?passing', tls: 'kept' },
  {
    name: 'TLS, handshake and stale key, 8 at a time',
    at: 'follower',
    connections: 8,
    requests: 150,
    path: '/v1/kv/read?stale',
    tls: 'handshakes',
  },
]

/** One key of 128 bytes. In a catalog also services with 10 and 50 instances, and 1,000 services. */
export async function prepare(cluster: BenchCluster): Promise<void> {
  const { product } = cluster
  const { api } = await cluster.leader()
  await product.put(api, 'read', 'x'.repeat(128))
  if (product.name === 'etcd') return
  const register = async (node: number, service: string, port: number): Promise<void> => {
    const check = { Name: 'alive', Status: 'passing', ServiceID: service }
    const body = {
      Node: `node-${node}`,
      Address: `10.0.0.${node + 1}`,
      Service: { Service: service, Port: port, Tags: ['v1'] },
      Check: check,
    }
    await registerPatiently(api, body)
  }
  const onNodes = (count: number, work: (node: number) => Promise<void>): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, (_, node) => work(node)))
  await onNodes(10, (node) => register(node, 'ten', 8000 + node))
  await onNodes(50, (node) => register(node, 'fifty', 9000 + node))
  for (let first = 0; first < 1_000; first += 50)
    await onNodes(50, (node) => register(node, `service-${first + node}`, 80))
}
