/** Real Envoy judges the checks of a write. `SEEDS=50` tries more generated entries. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { RegistryError } from '../../../src/base/failure.ts'
import { readServiceBody, serviceRegistration } from '../../../src/consul-json/agent-service-body.ts'
import { proxyWarnings } from '../../../src/consul-json/proxy-advice.ts'
import { mergeDefaults } from '../../../src/features/mesh/chain/defaults.ts'
import { resolveDefaults } from '../../../src/features/mesh/chain/resolve-defaults.ts'
import { decodeEntry } from '../../../src/features/mesh/entries/decode.ts'
import { entryJson, entryKinds, type Entries } from '../../../src/features/mesh/entries/entry.ts'
import type { MeshEntry } from '../../../src/features/mesh/entries/kinds/mesh.ts'
import { entriesOf } from '../../../src/features/mesh/entries/table.ts'
import { meshHandshakeFault, tlsProblems } from '../../../src/features/mesh/entries/validation/tls.ts'
import { extension, socketAddress } from '../../../src/features/mesh/envoy/json.ts'
import { envoyResources } from '../../../src/features/mesh/envoy/resources.ts'
import { meshClientTls, serverTls, tlsParameters } from '../../../src/features/mesh/envoy/tls.ts'
import type { Intentions, ProxyState } from '../../../src/features/mesh/watch/proxy-state.ts'
import { encodeResource } from '../../../src/features/mesh/xds/encode.ts'
import type { EnvoyJson } from '../../../src/features/mesh/envoy/resource.ts'
import { decodeBody } from '../../../src/records/decode.ts'
import { serviceProxy } from '../../../src/records/proxy.ts'
import type { ServiceData } from '../../../src/records/service.ts'
import { entryWorld } from '../../features/mesh/entries/entry-world.ts'
import {
  apiGateway,
  ingress,
  intentionOf,
  leafWith,
  rootsWith,
  sidecar,
  terminating,
} from '../../features/mesh/envoy/states.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { endOf, Folder, Program } from '../program.ts'
import { Line } from './envoy-mesh.ts'
import { generatedMeshes, tlsSettings, type GeneratedMesh } from './generated-entries.ts'
import { bootstrapWith, staticResources } from './static-envoy.ts'

const folder = new Folder()
afterAll(() => folder.remove())
const authority = new OpensslAuthority(join(folder.path, 'ca'))
const pair = authority.issue('leaf')
const leaf = { ...leafWith(readFileSync(pair.cert, 'utf8')), privateKeyPem: readFileSync(pair.key, 'utf8') }
const roots = rootsWith(authority.pem)

/** The registration with its defaults. Undefined if the agent refuses it or warns. */
function registered(body: object, entries: Entries, service: string): ServiceData | undefined {
  try {
    const json = JSON.stringify({ Name: 'a', Address: '10.0.0.9', Port: 21_000, ...body })
    const given = serviceRegistration(decodeBody(Buffer.from(json), readServiceBody))
    const merged = mergeDefaults(given.service, resolveDefaults(entries, { service, upstreams: ['db'] }))
    return proxyWarnings(merged).length === 0 ? merged : undefined
  } catch (error) {
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

/** The states of a sidecar and all gateways, with those entries that a server accepts. */
async function statesOf(mesh: GeneratedMesh, acceptedKinds: Set<string>): Promise<ProxyState[]> {
  const { send, registry } = entryWorld()
  for (const entry of mesh.entries) await send('PUT /v1/config', entry)
  const entries = entriesOf(registry.state)
  const stored = entryKinds.flatMap((kind) => entries.list(kind))
  for (const { kind } of stored) acceptedKinds.add(kind)
  const written = stored.map(entryJson)
  const intentions = (name: string): Intentions => ({
    defaultAllow: stored.length % 2 === 0,
    list: (entries.get('service-intentions', name)?.sources ?? []).map(
      ({ name: source, action, permissions }) => ({
        ...intentionOf(source, name, action),
        permissions,
      }),
    ),
  })
  const plain = {
    DestinationServiceName: 'web',
    Upstreams: [{ DestinationName: 'db', LocalBindPort: 9_000 }],
  }
  const [own] = [mesh.proxy, plain].flatMap(
    (Proxy) => registered({ Kind: 'connect-proxy', Proxy }, entries, 'web') ?? [],
  )
  const { proxy } = registered({ Kind: 'terminating-gateway' }, entries, 'edge') ?? {}
  const states: ProxyState[] = []
  if (own?.proxy)
    states.push({ ...sidecar(serviceProxy.toJson(own.proxy), written), leaf, intentions: intentions('web') })
  const [door] = written.filter(({ Kind }) => Kind === 'ingress-gateway')
  const [link] = entries.get('terminating-gateway', 'exit')?.services ?? []
  const exit = terminating({ db: { CAFile: link?.caFile, SNI: link?.sni } }, { written })
  const services = exit.services.map((each) => ({ ...each, leaf, intentions: intentions('db') }))
  const gateways = [
    { ...exit, services },
    ...(door ? [{ ...ingress(door, written), leaf }] : []),
    ...(entries.get('api-gateway', 'edge') ? [{ ...apiGateway(written), leaf }] : []),
  ]
  if (proxy)
    states.push(...gateways.map((each) => ({ ...each, registration: { ...each.registration, proxy } })))
  return states.map((state) => ({ ...state, roots }))
}

/** Envoy reports only its first complaint, so halving finds the proxies that have one. */
async function complaintsAbout(states: readonly ProxyState[]): Promise<string[]> {
  const config = bootstrapWith(states.map((state, at) => staticResources(envoyResources(state), at)))
  const file = folder.write('envoy.json', JSON.stringify(config))
  const { code, output } = await endOf('envoy', ['--mode', 'validate', '-l', 'critical', '-c', file])
  if (code === 0) return []
  const [only] = states
  if (only && states.length === 1) return [`${only.kind}: ${output.slice(-600)}`]
  const middle = states.length >> 1
  const found = await complaintsAbout(states.slice(0, middle))
  if (found.length < 3) found.push(...(await complaintsAbout(states.slice(middle))))
  return found.length > 0 ? found : [`only together: ${output.slice(-600)}`]
}

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, at) => at + 1)

test.each(seeds)(
  'Envoy rejects no entry that was accepted, and no registration without a warning: seed %i',
  async (seed) => {
    const acceptedKinds = new Set<string>()
    const states: ProxyState[] = []
    for (const mesh of await generatedMeshes(seed, 100, authority.file))
      states.push(...(await statesOf(mesh, acceptedKinds)))
    expect(acceptedKinds).toEqual(new Set(entryKinds))
    expect(states.length).toBeGreaterThan(150)
    for (const each of states.flatMap(envoyResources)) encodeResource(each)
    expect(await complaintsAbout(states)).toEqual([])
  },
)

/** A caller's listener on `port` leads through mutual TLS to one on the next port, which echoes. */
function tlsPair(mesh: MeshEntry, host: string, port: number): Parameters<typeof bootstrapWith>[0][number] {
  const certificate = { certificate_chain: { filename: pair.cert }, private_key: { filename: pair.key } }
  const client = meshClientTls('web', mesh, { sni: '', identities: [] })['typed_config'] as Record<
    string,
    EnvoyJson
  >
  const context = { tls_params: client['common_tls_context']?.['tls_params'] }
  const listen = (at: number, chain: EnvoyJson): EnvoyJson => ({
    address: socketAddress(host, at),
    filter_chains: [chain],
  })
  const name = String(port)
  const forward = extension('forward', 'filters.network.tcp_proxy.v3.TcpProxy', {
    stat_prefix: name,
    cluster: name,
  })
  const endpoint = { address: socketAddress(host, port + 1) }
  return {
    secrets: [],
    listeners: [
      listen(port, { filters: [forward] }),
      listen(port + 1, {
        filters: [extension('echo', 'filters.network.echo.v3.Echo')],
        transport_socket: serverTls(
          { tls_params: tlsParameters(mesh.tls?.incoming), tls_certificates: [certificate] },
          false,
        ),
      }),
    ],
    clusters: [
      {
        name,
        load_assignment: { cluster_name: name, endpoints: [{ lb_endpoints: [{ endpoint }] }] },
        transport_socket: { name: 'tls', typed_config: { ...client, common_tls_context: context } },
      },
    ],
  }
}

test('the TLS of the entry mesh is refused exactly if a handshake between Envoys fails', async () => {
  const host = `${await claimNet()}.1`
  const settings = await fc.sample(fc.noBias(fc.record({ Incoming: tlsSettings, Outgoing: tlsSettings })), {
    seed: 1,
    numRuns: 300,
  })
  const meshes = settings
    .map((TLS) => decodeEntry({ Kind: 'mesh', TLS }) as MeshEntry)
    .filter(({ tls }) => [...tlsProblems(tls?.incoming), ...tlsProblems(tls?.outgoing)].length === 0)
  const portOf = (at: number): number => 10_000 + 2 * at
  const config = bootstrapWith(meshes.map((mesh, at) => tlsPair(mesh, host, portOf(at))))
  const file = folder.write('pairs.json', JSON.stringify(config))
  const envoy = new Program('envoy', ['-c', file, '--concurrency', '1', '--disable-hot-restart'])
  onTestFinished(() => envoy.stop())
  await envoy.ready(async () => envoy.output.includes('starting workers'))
  const outcomes = new Set<boolean>()
  for (const [at, { tls }] of meshes.entries()) {
    const line = new Line({ host, port: portOf(at) })
    const works = (await line.ask('hello').finally(() => line.close())) === 'hello'
    expect(meshHandshakeFault(tls) === undefined, JSON.stringify(tls)).toBe(works)
    outcomes.add(works)
  }
  expect(outcomes.size).toBe(2)
})
