/** How to start and use the compared programs. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ApiClient } from '../src/api/client/client.ts'
import { findProgram } from '../test/support/find-program.ts'
import { OpensslAuthority } from '../test/support/openssl.ts'

export interface LocalNames {
  /** The first three agents are servers. */
  readonly number: number
  readonly hosts: readonly string[]
  readonly dataDir: string
}

export interface Product {
  readonly name: string
  readonly program: string
  /** Port of its HTTP API. */
  readonly port: number
  /** That of a namespace listener, which then gets the measured requests. */
  readonly loadPort?: number
  /** Three by default. */
  readonly servers?: number
  /** Created at the start. */
  readonly namespaces?: readonly string[]
  args(place: LocalNames): string[]
  /** True if this server is the leader and ready. */
  leads(api: ApiClient, host: string): Promise<boolean>
  /** True after the write was acknowledged. */
  put(api: ApiClient, key: string, value: string): Promise<boolean>
  /** The local state of this server, however old. */
  get(api: ApiClient, key: string): Promise<string>
}

export const nodeNameOf = (product: string, number: number): string =>
  `${product.replaceAll(/\W/g, '-')}-${number}`

/** Proconsul and Consul have the same commands, and here the same timings: the fastest that both support. */
export function consulLike(
  name: string,
  program: string,
  flags: readonly string[] = [],
  namespaces?: readonly string[],
): Product {
  return {
    ...(namespaces && { namespaces }),
    name,
    program,
    port: 8500,
    args({ number, hosts, dataDir }) {
      const host = hosts[number - 1]
      const role = number > 3 ? [] : ['-server', '-bootstrap-expect=3']
      const args = ['agent', ...role, `-node=${nodeNameOf(name, number)}`, `-bind=${host}`]
      args.push(`-client=${host}`, `-data-dir=${dataDir}`, '-retry-interval=1s', '-log-level=error')
      args.push('-config-dir', join(import.meta.dirname, 'config'), ...flags)
      return number > 1 ? [...args, `-retry-join=${hosts[0]}`] : args
    },
    async leads(api, host) {
      const { body } = await api.request('GET', '/v1/status/leader')
      if (body.toString() !== `"${host}:8300"`) return false
      return (
        (await api.request('GET', `${namespaces ? '/ns/default' : ''}/v1/kv/?keys&consistent`)).status === 200
      )
    },
    async put(api, key, value) {
      return (await api.request('PUT', `/v1/kv/${key}`, { body: value })).status === 200
    },
    async get(api, key) {
      return (await api.request('GET', `/v1/kv/${key}`, { query: 'raw&stale' })).body.toString()
    },
  }
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Uses the HTTP gateway, like any client without gRPC. */
function etcd(program: string): Product {
  const post = async (api: ApiClient, path: string, body: object): Promise<Record<string, never>> =>
    JSON.parse((await api.request('POST', `/v3/${path}`, { body: JSON.stringify(body) })).body.toString())
  return {
    name: 'etcd',
    program,
    port: 2379,
    args({ number, hosts, dataDir }) {
      const host = hosts[number - 1]
      const cluster = hosts.map((peer, at) => `etcd-${at + 1}=http://${peer}:2380`).join(',')
      const urls = [`--listen-client-urls=http://${host}:2379`, `--advertise-client-urls=http://${host}:2379`]
      urls.push(`--listen-peer-urls=http://${host}:2380`, `--initial-advertise-peer-urls=http://${host}:2380`)
      return [
        `--name=etcd-${number}`,
        `--data-dir=${dataDir}`,
        `--initial-cluster=${cluster}`,
        ...urls,
        '--log-level=error',
      ]
    },
    async leads(api) {
      const { leader, header } = (await post(api, 'maintenance/status', {})) as {
        leader?: string
        header?: { member_id: string }
      }
      return leader !== undefined && leader === header?.member_id
    },
    async put(api, key, value) {
      return 'header' in (await post(api, 'kv/put', { key: base64(key), value: base64(value) }))
    },
    async get(api, key) {
      const { kvs = [] } = (await post(api, 'kv/range', { key: base64(key), serializable: true })) as {
        kvs?: { value: string }[]
      }
      return Buffer.from(kvs[0]?.value ?? '', 'base64').toString()
    },
  }
}

/** The program that `PROCONSUL=FILE` names, or the command of the clone, which runs the sources. */
export const ours = process.env['PROCONSUL'] ?? join(import.meta.dirname, '../bin/proconsul')

/** A given program of ours, with the usual timings instead of the fastest, for long runs on a busy machine. */
export function steadyProduct(program = ours): Product {
  return consulLike('proconsul', program, ['-hcl=performance { raft_multiplier = 5 }'])
}

/** Servers that own the services of a loopback network. Network coordinates would be in the log beside their writes. */
export function withClusterServices(network: string): Product {
  return consulLike('proconsul', ours, [
    `-hcl=cluster_services { enabled = true, allowed_cidrs = ["${network}"] }`,
    '-hcl=disable_coordinates = true',
  ])
}

/** Measures the cost of encrypting gossip and the server port. */
export function withAndWithoutKey(): readonly Product[] {
  const key = Buffer.alloc(32, 1).toString('base64')
  return [consulLike('encrypted', ours, [`-encrypt=${key}`]), consulLike('plain', ours)]
}

export const managementToken = '11111111-2222-3333-4444-555555555555'

/** Requests without a token use one that may do everything. */
export function withAccessControl(name: string, program: string): Product {
  const tokens = `tokens { initial_management = "${managementToken}" default = "${managementToken}" }`
  const acl = `acl { enabled = true default_policy = "deny" ${tokens} }`
  return consulLike(name, program, [`-hcl=${acl}`])
}

/** Measures the cost of access control. */
export function withAndWithoutAccessControl(): readonly Product[] {
  return [withAccessControl('access control', ours), consulLike('without', ours)]
}

/** For tables. */
export const titleOf = ({ name }: Product): string =>
  name === 'etcd' ? name : name.replace(/^./, (first) => first.toUpperCase())

export const isOurs = ({ name }: Product): boolean => name !== 'consul' && name !== 'etcd'

export function withServerSettings(product: Product, settings: readonly string[]): Product {
  const flags = settings.map((each) => `-hcl=${each}`)
  return { ...product, args: (place) => [...product.args(place), ...(place.number > 3 ? [] : flags)] }
}

/** For a cluster without client agents. */
export function withServers(product: Product, servers: number): Product {
  const expected = (flag: string): string => flag.replace(/(?<=^-bootstrap-expect=)3$/, String(servers))
  return { ...product, servers, args: (place) => product.args(place).map(expected) }
}

export function withAndWithoutThreads(program: string, count: number): readonly Product[] {
  const setting = `performance { http_threads = ${count} }`
  return [
    withServerSettings(consulLike(`with ${count} threads`, program), [setting]),
    consulLike('without', program),
  ]
}

export const httpsPort = 8501

/** Servers that also serve HTTPS, all with the same P-256 certificate. etcd stays as it is. */
export function withHttps(all: readonly Product[]): readonly Product[] {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const { cert, key } = new OpensslAuthority(folder).issue('server')
  const files = `cert_file = "${cert}" key_file = "${key}"`
  return all.map((product) => {
    if (product.name === 'etcd') return product
    // Older releases of Consul have no block for these.
    const tls = isOurs(product) ? `tls { https { ${files} } }` : files
    return withServerSettings(product, [`ports { https = ${httpsPort} }`, tls])
  })
}

/** Servers that client agents of Consul can use. */
export function serversForConsulAgents(program = ours): readonly Product[] {
  const consul = findProgram('consul')
  return [
    consulLike('proconsul', program, ['-accept-consul-agents']),
    ...(consul ? [consulLike('consul', consul)] : []),
  ]
}

/** Proconsul first, then older releases by their names, then the products found on this machine. */
export function products(
  program = ours,
  releases: Readonly<Record<string, string>> = {},
): readonly Product[] {
  const [consul, etcdProgram] = [findProgram('consul'), findProgram('etcd')]
  return [
    consulLike('proconsul', program),
    ...Object.entries(releases).map(([name, file]) => consulLike(name, file)),
    ...(consul ? [consulLike('consul', consul)] : []),
    ...(etcdProgram ? [etcd(etcdProgram)] : []),
  ]
}
