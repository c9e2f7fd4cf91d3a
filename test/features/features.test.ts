/** What an agent loads, and the order in which its features open. */
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import { expect, test } from 'vitest'
import { coreMetrics } from '../../src/domain/metrics.ts'
import { loadServerFeatures, openFeatures, type ServerPorts } from '../../src/features/feature.ts'
import { features, metricTable } from '../../src/features/features.ts'

const root = join(import.meta.dirname, '../..')

/** The source files that Node.js evaluates together with `entry`, without those behind `import()`. */
function loadedWith(entry: string): string[] {
  const loaded = new Set([entry])
  for (const file of loaded) {
    const text = readFileSync(join(root, file), 'utf8')
    for (const [, target = ''] of text.matchAll(
      /^(?:import|export) (?!type )(?:[^'"]*? from )?'(\.[^']+\.ts)'/gm,
    ))
      loaded.add(normalize(join(dirname(file), target)))
  }
  return [...loaded].toSorted()
}

const serverCode = /^src\/(server|raft|consul-rpc)\/|^src\/features\/\w+\/(on-)?server\.ts$/
const runningAccessControl = /^src\/features\/acl\/(on-|tokens\/|login\/|api\/|replication|access-keeper)/

test('the code and the library for OIDC load only with such an auth method, or with its command', () => {
  const entries = ['src/boot/start.ts', 'src/boot/server-role.ts', 'src/cli/commands/login.ts']
  const ofAccess = ['on-agent', 'on-client', 'on-server', 'tables', 'server', 'login/jwt', 'login/kubernetes']
  const loaded = [...entries, ...ofAccess.map((name) => `src/features/acl/${name}.ts`)].flatMap(loadedWith)
  const isFlow = (file: string): boolean =>
    /\/oidc[/-]/.test(file) || readFileSync(join(root, file), 'utf8').includes("'openid-client'")
  expect(loaded.filter(isFlow)).toEqual([])
  expect(loadedWith('src/features/acl/login/oidc/oidc.ts').filter(isFlow).length).toBeGreaterThan(5)
})

test('a client agent loads no code of servers, also with access control', () => {
  const entries = ['src/boot/start.ts', 'src/features/acl/on-agent.ts', 'src/features/acl/on-client.ts']
  const loaded = entries.flatMap(loadedWith)
  expect(loaded).toContain('src/agent/client/forwarder.ts')
  expect(loaded.filter((file) => serverCode.test(file))).toEqual([])
})

test('no agent loads access control while it is disabled', () => {
  const loaded = ['src/boot/start.ts', 'src/boot/server-role.ts', 'src/features/acl/server.ts'].flatMap(
    loadedWith,
  )
  expect(loaded).toContain('src/server/server.ts')
  expect(loaded.filter((file) => runningAccessControl.test(file))).toEqual([])
})

test('a client agent without proxies loads only the declarations of the service mesh', () => {
  const loaded = loadedWith('src/boot/start.ts').filter((file) => file.startsWith('src/features/mesh/'))
  expect(loaded).toContain('src/features/mesh/xds/feature.ts')
  expect(
    loaded.filter((file) => !/\/(feature|metrics|paths|routes|settings|versions)\.ts$/.test(file)),
  ).toEqual([])
})

test('a server without proxies loads nothing that serves them', () => {
  const entries = globSync('src/features/mesh/*/{server,tables}.ts', { cwd: root, exclude: ['**/xds/*'] })
  const loaded = ['src/boot/server-role.ts', ...entries].flatMap(loadedWith)
  expect(loaded).toContain('src/features/mesh/ca/ca-manager.ts')
  const forProxies = /^src\/features\/mesh\/(watch|envoy|proxy|grpc|ca\/agent)\/|envoy-api/
  expect(loaded.filter((file) => forProxies.test(file))).toEqual([])
})

test('a server without peerings loads no code for their streams', () => {
  const loaded = ['server', 'tables'].flatMap((name) => loadedWith(`src/features/peering/${name}.ts`))
  expect(loaded).toContain('src/features/peering/link/links.ts')
  const forStreams =
    /peering\/(link\/(session|connect|exchange|dialer|acceptor|importer|exporter)|transport\/|protocol\/(messages|channel))/
  expect(loaded.filter((file) => forStreams.test(file) || file === 'src/rpc/certificate.ts')).toEqual([])
})

test('what runs API gateways, mesh gateways and Vault loads only with them', () => {
  const ofServers = globSync('src/features/{*,mesh/*}/{server,tables}.ts', { cwd: root })
  const loaded = ['src/boot/server-role.ts', 'src/cli/commands/connect/proxy.ts', ...ofServers].flatMap(
    loadedWith,
  )
  expect(loaded).toContain('src/features/mesh/envoy/sidecar.ts')
  const rare = /\/mesh\/(api-gateway\/|(watch|envoy)\/(api|mesh)-gateway|ca\/vault\/)/
  expect(loaded.filter((file) => rare.test(file))).toEqual([])
})

test('agents know every metric that the compiler knows, and no two have the same name', () => {
  const declaring = globSync('src/features/**/*.ts', { cwd: root }).filter((file) =>
    readFileSync(join(root, file), 'utf8').includes('interface MetricTables'),
  )
  const withMetrics = features.filter(({ metrics }) => metrics)
  expect(declaring.toSorted()).toEqual(
    withMetrics.map(({ name }) => `src/features/${name}/metrics.ts`).toSorted(),
  )
  const names = [coreMetrics, ...withMetrics.map(({ metrics }) => metrics ?? {})].flatMap((table) =>
    Object.keys(table),
  )
  expect(Object.keys(metricTable)).toEqual(names)
})

test('features open one after the other, and unused ones are left out', async () => {
  const events: string[] = []
  const used = (name: string) => ({
    async open(ports: string) {
      events.push(`${name} begins with ${ports}`)
      await Promise.resolve()
      events.push(`${name} ends`)
      return name
    },
  })
  const opened = await openFeatures([used('a'), {}, { open: () => undefined }, used('b')], 'ports')
  expect(opened).toEqual(['a', 'b'])
  expect(events).toEqual(['a begins with ports', 'a ends', 'b begins with ports', 'b ends'])
})

test('the namespaces of a server get the same shared parts, and another server gets its own', async () => {
  const given: unknown[] = []
  const part = {
    share: (ports: ServerPorts) => ({ madeWith: ports }),
    open: (_: ServerPorts, shared?: object) => void given.push(shared),
  }
  for (const server of ['s1', 's2']) {
    const loaded = await loadServerFeatures([{ name: 'a', namespaces: 'each', server: async () => part }])
    for (const namespace of ['default', 'dev'])
      await openFeatures(loaded, `${namespace} of ${server}` as never)
  }
  expect(given).toEqual(['s1', 's1', 's2', 's2'].map((server) => ({ madeWith: `default of ${server}` })))
  expect(given[0]).toBe(given[1])
})
