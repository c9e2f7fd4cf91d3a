import type { PeerCertificate } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { reportRequest } from '../../../src/ports/condition-report.ts'
import { ConditionReporter } from '../../../src/agent/telemetry/condition-reporter.ts'
import { mergeConditions } from '../../../src/agent/telemetry/merge-conditions.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import { emptyReply } from '../../../src/api/replies.ts'
import { conditionTable } from '../../../src/domain/condition-table.ts'
import type { Condition, ConditionCode } from '../../../src/domain/condition.ts'
import type { PoolMember, PoolStatus } from '../../../src/gossip/index.ts'
import type { ApiRequest } from '../../../src/ports/request.ts'
import { clientAuthorityName } from '../../../src/rpc/agent-name.ts'
import { onlyOwnReports } from '../../../src/server/conditions/own-reports.ts'
import { ConditionReports } from '../../../src/server/conditions/reports.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { ask } from '../../support/api-world.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const list = 'GET /v1/internal/conditions'

/** Two client agents and their leader, whose default policy is `deny`. */
function aCluster() {
  const world = aclWorld()
  const clock = new ManualClock()
  const seconds = new Map<string, number>()
  const meter = (_: string, labels = {}) => {
    const key = Object.values(labels).join(' ')
    return { add: (more: number) => void seconds.set(key, (seconds.get(key) ?? 0) + more) }
  }
  const reports = new ConditionReports({
    clock,
    metrics: { meter, gauge: () => {}, labelledGauge: () => {} },
  })
  world.registry.reportedConditions = reports
  const anAgent = (node: string) => {
    const send = ({ method, path, body, headers }: ApiRequest) => {
      agent.requests++
      return ask(world.api as Parameters<typeof ask>[0], `${method} ${path}`, { body, headers })
    }
    const reporter = new ConditionReporter({ self: { id: `id-${node}`, node }, ask: send, clock })
    const agent = {
      node,
      reporter,
      codes: [] as ConditionCode[],
      status: 'alive' as PoolStatus,
      requests: 0,
      runs: true,
      process: 'first',
    }
    return agent
  }
  const [a, b] = [anAgent('a'), anAgent('b')]
  const members = () =>
    [a, b].map(
      ({ node, status, process }) =>
        ({ name: node, status, tags: { id: `id-${node}`, process } }) as unknown as PoolMember,
    )
  const member = (node: string) => members().find(({ name }) => name === node)
  let stop = reports.start({ member })
  onTestFinished(() => stop())
  /** Resolves with the codes and nodes that the leader knows then. */
  const after = async (waitSeconds: number): Promise<string[]> => {
    for (let passed = 0; passed < waitSeconds; passed += 2) {
      for (const { node, reporter, codes } of [a, b].filter(({ runs }) => runs))
        reporter.update(codes.map((code) => ({ code, message: `${code} on ${node}` })))
      await new Promise(setImmediate)
      clock.advance(2_000)
    }
    return reports.groups().map(({ code, nodes }) => `${code}: ${nodes.map(({ node }) => node).join()}`)
  }
  const elect = (): void => void (stop = reports.start({ member }))
  return { world, reports, a, b, seconds, after, loseLeader: () => stop(), elect }
}

test('an agent without conditions sends nothing, also after one has ended', async () => {
  const { a, b, after } = aCluster()
  a.codes = ['files-full']
  await after(40)
  a.codes = []
  expect(await after(2)).toEqual([])
  a.requests = 0
  await after(120)
  expect([a.requests, b.requests]).toEqual([0, 0])
})

test('the leader groups conditions by code after 30 s, from agents without a token', async () => {
  const { world, a, b, seconds, after } = aCluster()
  a.codes = ['token-refused', 'cache-not-saved']
  b.codes = ['token-refused']
  expect(await after(28)).toEqual([])
  expect(await after(12)).toEqual(['cache-not-saved: a', 'token-refused: a,b'])
  expect(Object.fromEntries(seconds)).toEqual({
    'cache-not-saved notice client': 10,
    'token-refused action client': 20,
  })
  expect((await world.ask(list)).json).toEqual([
    expect.objectContaining({ Code: 'cache-not-saved', Severity: 'notice', Count: 1 }),
    {
      Node: 'a',
      Code: 'token-refused',
      Message: 'token-refused on a',
      Severity: 'action',
      Role: 'client',
      Count: 2,
      Nodes: ['a', 'b'],
    },
  ])
  expect((await world.ask(`${list}?node=B`)).json).toMatchObject([
    { Message: 'token-refused on b', Nodes: ['b'] },
  ])
  expect((await world.ask(`${list}?local`)).json).toEqual([])
})

test('a new leader learns them again, and says when it has heard all agents', async () => {
  const { world, reports, a, after, loseLeader, elect } = aCluster()
  const flag = async (): Promise<unknown> => (await world.ask(list)).headers['X-Proconsul-Incomplete']
  a.codes = ['token-refused', 'copy-outdated']
  await after(40)
  loseLeader()
  expect(await after(12)).toEqual([])
  elect()
  expect([await after(12), reports.isComplete()]).toEqual([['copy-outdated: a', 'token-refused: a'], false])
  expect(await flag()).toBe('true')
  await after(30)
  expect([reports.isComplete(), await flag()]).toEqual([true, undefined])
})

test('what an outage of the servers has caused is only reported if it outlasts the outage by 30 s', async () => {
  const { a, after, loseLeader, elect } = aCluster()
  loseLeader()
  a.codes = ['cache-outdated', 'files-full']
  await after(300)
  elect()
  expect(await after(28)).toEqual(['files-full: a'])
  expect(await after(16)).toEqual(['cache-outdated: a', 'files-full: a'])
})

test('the conditions of a failed node go at once, and those of a silent one expire', async () => {
  const { a, b, after } = aCluster()
  a.codes = b.codes = ['files-full']
  await after(40)
  a.status = 'failed'
  b.runs = false
  expect(await after(2)).toEqual(['files-full: b'])
  expect(await after(36)).toEqual([])
})

test('a token sees the nodes that it may read, and the messages of the agents that it may read', async () => {
  const { world, a, b, after } = aCluster()
  a.codes = b.codes = ['files-full']
  await after(40)
  const seenWith = async (rules: string) => {
    const Name = `policy-${rules.length}`
    await world.ask('PUT /v1/acl/policy', { Name, Rules: `operator = "read"\n${rules}` })
    const token = await world.ask('PUT /v1/acl/token', { Policies: [{ Name }] })
    return world.ask(list, '', (token.json as { SecretID: string }).SecretID)
  }
  const partial = await seenWith('node "b" { policy = "read" }')
  expect(partial.json).toMatchObject([
    { Nodes: ['b'], Count: 1, Message: 'files-full; details need agent:read' },
  ])
  expect(partial.headers['X-Consul-Results-Filtered-By-Acls']).toBe('true')
  expect((await seenWith('')).json).toEqual([])
})

const ofPeers = mergeConditions([
  { code: 'peering-down', peer: 'east', message: 'east is down' },
  { code: 'peering-down', peer: 'east', namespace: 'dev', message: 'east of dev is down' },
])

test('each peering has a row, but only for a token that may list peerings', async () => {
  const { world } = aCluster()
  world.registry.conditions = () => ofPeers.map((each) => ({ ...each, node: 's1' }))
  const seenWith = async (Name: string) => {
    await world.ask('PUT /v1/acl/policy', { Name, Rules: `operator = "read"\npeering = "${Name}"` })
    const token = await world.ask('PUT /v1/acl/token', { Policies: [{ Name }] })
    return world.ask(list, '', (token.json as { SecretID: string }).SecretID)
  }
  expect((await seenWith('read')).json).toMatchObject([
    { Code: 'peering-down', Peer: 'east', Message: 'east is down' },
    { Code: 'peering-down', Peer: 'east', Namespace: 'dev', Message: 'east of dev is down' },
  ])
  const denied = await seenWith('deny')
  expect(denied.json).toMatchObject([{ Code: 'peering-down' }])
  expect(denied.text).not.toContain('east')
})

test('the leader keeps no peers from a client agent', async () => {
  const { reports, after } = aCluster()
  reports.accept({ id: 'id-a', node: 'a' }, [...ofPeers, { code: 'files-full', message: '' }])
  expect(await after(4)).toEqual(['files-full: a'])
})

test('a report has few and short conditions, and is refused unless an agent has made it', async () => {
  const { world } = aCluster()
  const all = Object.keys(conditionTable).map((code) => ({ code, message: 'x'.repeat(9_999) }) as Condition)
  const { body, headers } = reportRequest({ id: 'id-a', node: 'a' }, all)
  expect(body.length).toBeLessThan(10_000)
  const put = async (asked: object) =>
    (await ask(world.api as Parameters<typeof ask>[0], 'PUT /v1/internal/conditions', asked)).status
  const wrong = ['{', '{}', '[null]', '[{"code":1}]', JSON.stringify(all)]
  expect(await Promise.all(wrong.map((each) => put({ body: each, headers })))).toEqual(wrong.map(() => 400))
  expect([await put({ body, headers }), await put({ body })]).toEqual([200, 403])
})

test.each([
  ['no certificate', undefined, 200],
  ['a configured certificate', { subjectaltname: 'DNS:client.dc1.consul' }, 200],
  ['its certificate from the gossip key', { subjectaltname: 'DNS:id-a.lan.proconsul' }, 200],
  ['that of a server', { subjectaltname: 'DNS:id-server.lan.proconsul' }, 200],
  ['that of another client', { subjectaltname: 'DNS:id-b.lan.proconsul' }, 403],
  ['its certificate of auto_encrypt', { issuer: { CN: clientAuthorityName }, subject: { CN: 'a' } }, 200],
  ['that of another node', { issuer: { CN: clientAuthorityName }, subject: { CN: 'b' } }, 403],
])('a report with %s', async (_, certificate, status) => {
  const servers = { byId: (id: string) => (id === 'id-server' ? ({} as ServerMember) : undefined) }
  const peer = { address: '', isLegacy: false, certificate: () => certificate as PeerCertificate | undefined }
  const request = { ...reportRequest({ id: 'id-a', node: 'a' }, []), peer }
  expect((await onlyOwnReports(async () => emptyReply, servers)(request)).status).toBe(status)
})

test.each([
  ['withdraws it', {}, true],
  ['restarts', { process: 'second' }, false],
  ['stops', { runs: false }, false],
])(
  'if an agent with a condition %s, the leader knows that it has cleared: %j, %s',
  async (_, change, isKnown) => {
    const { reports, a, after } = aCluster()
    const known = () =>
      ['catalog-refuses', 'health-outdated', 'files-full'].map((code) => reports.isComplete(code))
    a.codes = ['catalog-refuses']
    await after(40)
    Object.assign(a, { codes: [], ...change })
    await after(120)
    expect(known()).toEqual([isKnown, isKnown, true])
    await after(100)
    expect(known()).toEqual([true, true, true])
  },
)
