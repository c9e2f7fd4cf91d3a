/** Proxies in this process, with states that a test builds and certificates from OpenSSL. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLogger, type Fields, type Logger } from '../../../../src/base/logger.ts'
import { leaf, roots, type Leaf } from '../../../../src/features/mesh/ca/records.ts'
import { readChain } from '../../../../src/features/mesh/chain/chain.ts'
import { intention } from '../../../../src/features/mesh/intentions/intention.ts'
import { serviceUri } from '../../../../src/features/mesh/names.ts'
import { Proxy } from '../../../../src/features/mesh/proxy/proxy.ts'
import type {
  Endpoint,
  Intentions,
  SidecarState,
  SidecarUpstream,
} from '../../../../src/features/mesh/watch/proxy-state.ts'
import { targetState } from '../../../../src/features/mesh/watch/queries.ts'
import { serviceProxy, upstream } from '../../../../src/records/proxy.ts'
import { claimNet } from '../../../support/loopback-net.ts'
import { OpensslAuthority } from '../../../support/openssl.ts'
import { chainJson, trustDomain } from '../watch/fake-agent.ts'

export const uriOf = (service: string, others = {}): string =>
  serviceUri({ trustDomain, datacenter: 'dc1', service, ...others })

export function intentionsOf(
  defaultAllow: boolean,
  sources: Readonly<Record<string, string>> = {},
): Intentions {
  const list = Object.entries(sources).map(([SourceName, action]) => {
    const rule = action === 'http' ? { Permissions: [{ Action: 'allow' }] } : { Action: action }
    return intention.fromJson({ SourceName, DestinationName: 'db', ...rule })
  })
  return { list, defaultAllow }
}

export class RunningProxy extends Proxy {
  /** Messages with their fields as JSON. */
  readonly lines: string[]

  constructor() {
    const lines: string[] = []
    const write = (sentence: string, fields?: Fields): void =>
      void lines.push(`${sentence} ${JSON.stringify(fields)}`)
    const log: Logger = { ...silentLogger, info: write, warn: write, error: write, child: () => log }
    super(log)
    this.lines = lines
  }

  get log(): string {
    return this.lines.join('\n')
  }

  /** Resolves when the listeners have been opened and closed. */
  async change(changes: Partial<SidecarState>): Promise<this> {
    this.update({ ...(this.state as SidecarState), ...changes })
    for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate)
    return this
  }
}

export async function proxyWorld() {
  const host = `${await claimNet()}.1`
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-proxy-'))
  const authority = new OpensslAuthority(join(folder, 'own'))
  const stranger = new OpensslAuthority(join(folder, 'other'))
  const rootsOf = (...all: OpensslAuthority[]) =>
    roots.fromJson({ TrustDomain: trustDomain, Roots: all.map(({ pem }) => ({ RootCert: pem })) })
  let issued = 0
  let lastPort = 20_000

  function issue(names: string, { by = authority, days = 30 } = {}): Leaf {
    const { cert, key } = by.issue(`leaf-${++issued}`, { names, days })
    const [CertPEM, PrivateKeyPEM] = [cert, key].map((file) => readFileSync(file, 'utf8'))
    return leaf.fromJson({ SerialNumber: String(issued), CertPEM, PrivateKeyPEM })
  }

  const leaves = { web: issue(`URI:${uriOf('web')}`), db: issue(`URI:${uriOf('db')}`) }

  function stateOf(service: 'web' | 'db', port: number, proxy: object = {}): SidecarState {
    const names = { id: 'proxy', name: 'proxy', datacenter: 'dc1', address: host, port, taggedAddresses: {} }
    const settings = serviceProxy.fromJson({ DestinationServiceName: service, ...proxy })
    return {
      kind: 'connect-proxy',
      registration: { kind: 'connect-proxy', ...names, proxy: settings },
      roots: rootsOf(authority),
      leaf: leaves[service],
      intentions: intentionsOf(true),
      upstreams: [],
      mesh: undefined,
      proxyDefaults: undefined,
      problems: [],
    }
  }

  /** The upstream `db`. Each list is a target: first in `dc1`, then in `dc2`. */
  function upstreamOf(definition: object, ...lists: (readonly Partial<Endpoint>[])[]): SidecarUpstream {
    const chain = readChain(
      chainJson('db', ...lists.map((_, at) => ({ service: 'db', datacenter: `dc${at + 1}` }))),
    )
    const usual = { node: 'host', id: 'db', address: host, port: 0, isHealthy: true, weight: 1 }
    const targets = Object.values(chain.targets).map((target, at) => {
      const endpoints = (lists[at] ?? []).map((endpoint) => ({ ...usual, ...endpoint }))
      return [target.id, targetState(target, endpoints)] as const
    })
    return {
      definition: upstream.fromJson({ DestinationName: 'db', LocalBindAddress: host, ...definition }),
      state: { name: 'db', chain, targets: new Map(targets) },
    }
  }

  return {
    host,
    folder,
    authority,
    stranger,
    leaves,
    rootsOf,
    issue,
    stateOf,
    upstreamOf,
    nextAddress: () => ({ host, port: ++lastPort }),
    remove: () => rmSync(folder, { recursive: true }),
  }
}
