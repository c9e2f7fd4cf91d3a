/** Every endpoint has a method in the SDK. Only what is safe is sent twice. */
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import type { Endpoints } from '../../sdk/src/api/endpoints.ts'
import { timeoutMs } from '../support/eventually.ts'
import { routes } from '../support/routes.ts'

type Groups = { [Name in keyof Client as Client[Name] extends Endpoints ? Name : never]: Client[Name] }
type Calls<Group> = {
  [Name in Exclude<keyof Group, keyof Endpoints>]: Group[Name] extends (...args: infer Args) => unknown
    ? Args
    : never
}

const pair = { source: 'a', destination: 'b' }
const peer = { PeerName: 'a', PeeringToken: 'b' }
const rule = { AuthMethod: 'a', BindType: 'role', BindName: 'b' } as const
const method = { Name: 'a', Type: 'jwt' }
const coordinate = { Node: 'a', Segment: '', Coord: { Vec: [], Error: 1, Adjustment: 0, Height: 0 } }
const connection = { Target: 'a', ClientCertURI: 'b', ClientCertSerial: 'c' }

/** The arguments with which each method is called. The compiler reports methods that are missing here. */
const calls: { [Name in keyof Groups]: Calls<Groups[Name]> } = {
  acl: {
    bootstrap: [],
    login: [{ AuthMethod: 'a', BearerToken: 'b' }],
    oidcAuthUrl: [{ AuthMethod: 'a', RedirectURI: 'b', ClientNonce: 'c' }],
    oidcCallback: [{ AuthMethod: 'a', ClientNonce: 'c', State: 'd', Code: 'e' }],
    logout: [],
    replication: [],
    ownToken: [],
    tokens: [],
    token: ['a'],
    createToken: [{}],
    updateToken: ['a', {}],
    cloneToken: ['a'],
    deleteToken: ['a'],
    policies: [],
    policy: ['a'],
    policyByName: ['a'],
    createPolicy: [{ Name: 'a' }],
    updatePolicy: ['a', { Name: 'a' }],
    deletePolicy: ['a'],
    roles: [],
    role: ['a'],
    roleByName: ['a'],
    createRole: [{ Name: 'a' }],
    updateRole: ['a', { Name: 'a' }],
    deleteRole: ['a'],
    authMethods: [],
    authMethod: ['a'],
    createAuthMethod: [method],
    updateAuthMethod: [method],
    deleteAuthMethod: ['a'],
    bindingRules: [],
    bindingRule: ['a'],
    createBindingRule: [rule],
    updateBindingRule: ['a', rule],
    deleteBindingRule: ['a'],
    templatedPolicies: [],
    templatedPolicy: ['a'],
    previewTemplatedPolicy: ['a'],
  },
  agent: {
    self: [],
    version: [],
    host: [],
    metrics: [],
    metricsStream: [],
    monitor: [],
    members: [],
    join: ['a'],
    leave: [],
    forceLeave: ['a'],
    reload: [],
    setNodeMaintenance: [true],
    services: [],
    service: ['a'],
    registerService: [{ Name: 'a' }],
    deregisterService: ['a'],
    setServiceMaintenance: ['a', true],
    checks: [],
    registerCheck: [{ Name: 'a', TTL: '10s' }],
    deregisterCheck: ['a'],
    passCheck: ['a'],
    warnCheck: ['a'],
    failCheck: ['a'],
    runCheck: ['a'],
    updateCheck: ['a', { Status: 'passing' }],
    serviceHealth: ['a'],
    serviceHealthByName: ['a'],
    setToken: ['agent', 'a'],
    certificateRoots: [],
    leafCertificate: ['a'],
    heldCertificates: [],
    xdsStreams: [],
    explainConnection: [{ source: 'a', destination: 'b' }],
    authorizeConnection: [connection],
  },
  catalog: {
    datacenters: [],
    nodes: [],
    services: [],
    service: ['a'],
    node: ['a'],
    nodeServices: ['a'],
    register: [{ Node: 'a', Address: '127.0.0.1' }],
    deregister: [{ Node: 'a' }],
    consumers: ['a'],
    keyConsumers: ['a'],
    missingServices: [],
    overrides: [],
    setOverride: [{ Node: 'a', Maintenance: 'b' }],
    removeOverride: [{ node: 'a' }],
    connect: ['a'],
    gatewayServices: ['a'],
  },
  changes: { keys: ['a'], service: ['a'], services: [] },
  config: { list: ['a'], get: ['a', 'b'], set: [{ Kind: 'a' }], delete: ['a', 'b'], apply: [[]] },
  connect: {
    certificateRoots: [],
    caConfiguration: [],
    setCaConfiguration: [{ Provider: 'consul', Config: {} }],
    discoveryChain: ['a'],
    discoveryChainWith: ['a', {}],
    meshGatewayModes: [],
    enableMeshGatewayModes: [],
    acceptPrimaryEntries: [],
    intentions: [],
    updateIntention: ['a', {}],
    intentionById: ['a'],
    deleteIntentionById: ['a'],
    createIntention: [{}],
    intention: [pair],
    setIntention: [pair, {}],
    deleteIntention: [pair],
    matchIntentions: ['source', 'a'],
    checkIntention: [pair],
  },
  coordinate: { datacenters: [], nodes: [], node: ['a'], update: [coordinate] },
  enrolment: {
    createInvitation: [],
    invitations: [],
    revokeInvitation: ['a'],
    hosts: [],
    host: ['a'],
    removeHost: ['a'],
    clusterKey: [],
  },
  event: { fire: ['a'], list: [] },
  health: {
    service: ['a'],
    checks: ['a'],
    node: ['a'],
    state: ['any'],
    history: [],
    trafficChanges: [],
    silences: [],
    silence: [{ Service: 'a', Reason: 'b', TTL: '1h' }],
    unsilence: [{ service: 'a' }],
    timelines: ['nodes'],
    dismiss: ['a'],
    connect: ['a'],
    ingress: ['a'],
  },
  kv: {
    get: ['a/b'],
    history: ['a'],
    list: ['a/'],
    changes: ['a'],
    names: [],
    set: ['a', 'b'],
    delete: ['a'],
    deleteAll: ['a/'],
    purge: ['a'],
  },
  namespace: { list: [], get: ['a'], create: [{ Name: 'a' }], update: [{ Name: 'a' }], delete: ['a'] },
  operator: {
    raftConfiguration: [],
    removePeer: [{ id: 'a' }],
    transferLeader: [],
    adoptions: [],
    adopt: ['9f3c41d2'],
    endAdoption: ['9f3c41d2'],
    notifications: [],
    testNotifications: [],
    autopilotConfiguration: [],
    setAutopilotConfiguration: [{}],
    autopilotHealth: [],
    autopilotState: [],
    usage: [],
    keyring: [],
    installKey: ['a'],
    useKey: ['a'],
    removeKey: ['a'],
  },
  peering: {
    list: [],
    get: ['a'],
    delete: ['a'],
    update: ['a', { Exports: ['b'] }],
    generateToken: [peer],
    establish: [peer],
    exportedServices: [],
    importedServices: [],
  },
  query: {
    list: [],
    get: ['a'],
    create: [{ Service: { Service: 'a' } }],
    update: ['a', { Service: { Service: 'a' } }],
    delete: ['a'],
    execute: ['a'],
    explain: ['a'],
  },
  session: { create: [], destroy: ['a'], renew: ['a'], get: ['a'], list: [], ofNode: ['a'] },
  snapshot: { save: [], restore: [new Uint8Array(1)] },
  status: { leader: [], peers: [] },
  txn: { run: [[{ KV: { Verb: 'get', Key: 'a' } }]] },
}

const names = Object.entries(calls).flatMap(([group, methods]) =>
  Object.keys(methods).map((name) => `${group}.${name}`),
)

/** What each method requested. */
const requests = new Map<string, string[]>(names.map((name) => [name, []]))
const agent = createServer((request: IncomingMessage, response) => {
  const { pathname } = new URL(request.url ?? '', 'http://agent')
  const count = requests.get(String(request.headers['x-consul-token']))?.push(`${request.method} ${pathname}`)
  request.resume()
  // The first may have been carried out, so only what is harmless may be sent again. The second is refused.
  const [status, code] = count === 1 ? [500, 'raft.outcome-unknown'] : [400, 'api.bad-request']
  response.writeHead(status, { 'X-Proconsul-Error': code }).end('not now')
})

beforeAll(async () => {
  await new Promise<void>((resolve) => void agent.listen(0, '127.0.0.1', resolve))
  const address = `127.0.0.1:${(agent.address() as AddressInfo).port}`
  await Promise.all(
    names.map(async (name) => {
      const [group = '', method = ''] = name.split('.')
      const client = new Client({ address, token: name, retryMs: timeoutMs })
      const endpoints = client[group as keyof Groups] as unknown as Record<
        string,
        (...args: unknown[]) => unknown
      >
      const args = (calls as Record<string, Record<string, readonly unknown[]>>)[group]?.[method] ?? []
      const result = endpoints[method]?.(...args) as AsyncGenerator | Promise<unknown>
      await expect('then' in result ? result : result.next()).rejects.toThrow('not now')
      client.close()
    }),
  )
})
afterAll(() => void agent.close())

const routeOf = (line: string) => {
  const [method = '', path = ''] = line.split(' ')
  return routes.find({ method, path })
}

test('every endpoint has a method', () => {
  const called = new Set([...requests.values()].flat().map(routeOf))
  const missing = routes.all
    // The agents and the web page use these. They change without notice.
    .filter(({ pattern }) => !pattern.startsWith('/v1/internal/'))
    .filter((route) => !called.has(route as never))
    .map(({ method, pattern }) => `${method} ${pattern}`)
  expect(missing, 'add them to sdk/src/api, and to the table in this file').toEqual([])
})

test('every method requests an endpoint', () => {
  const wrong = [...requests].filter(([, lines]) => !lines[0] || !routeOf(lines[0]))
  expect(wrong).toEqual([])
})

test('only reads and harmless writes are repeated if they may have been carried out', () => {
  const repeated = [...requests].filter(([, lines]) => lines.length > 1)
  expect(repeated.length).toBeGreaterThan(50)
  const harmful = repeated.filter(([, [line = '']]) => {
    const route = routeOf(line)
    return route?.isWrite && route.retry !== 'always' && route.answeredBy !== 'this-agent'
  })
  expect(harmful).toEqual([])
  const never = ['kv.set', 'kv.delete', 'session.create', 'event.fire', 'agent.leave', 'acl.createToken']
  expect(never.filter((name) => requests.get(name)?.length !== 1)).toEqual([])
})
