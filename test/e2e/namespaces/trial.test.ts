/**
 * The guard changes no answer that its trial did not report. One agent runs with the guard, and then with the trial.
 * It gets the same data and the same questions both times: every route, and every form of DNS name.
 */
import { expect, test } from 'vitest'
import { features } from '../../../src/features/features.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { DnsClient, type TypeName } from '../../support/dns-client.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { routes } from '../../support/routes.ts'
import { becomes, create, send } from './world.ts'

const net = await claimNet()
type Route = (typeof routes.all)[number]

interface Question {
  readonly text: string
  readonly ask: (agent: AgentProcess) => Promise<string>
}

/** Everything is called `x`, so one name reaches it from any route. */
const seeds: Record<string, unknown> = {
  'PUT /v1/kv/x': 'value',
  'PUT /v1/catalog/register': {
    Node: 'x',
    Address: '10.0.0.1',
    Service: { Service: 'x', Tags: ['t'], Port: 80, Meta: { 'port-grpc': '81' } },
    Check: { Name: 'x', ServiceID: 'x', Status: 'passing' },
  },
  'POST /v1/query': { Name: 'x', Service: { Service: 'x' } },
  'PUT /v1/session/create': { Name: 'x', Node: 'x', NodeChecks: [] },
}
const bodies: Record<string, unknown> = {
  ...seeds,
  'PUT /v1/kv/': 'other',
  'PUT /v1/txn': [{ KV: { Verb: 'set', Key: 'y' } }],
  'PUT /v1/agent/service/register': { Name: 'x' },
  'PUT /v1/catalog/override': { Node: 'x', Maintenance: 'x' },
  'PUT /v1/namespace': { Name: 'x' },
}

/** What these answer changes by itself, or has the configuration. Only their status is compared. */
const unsteady = /^GET \/v1\/(agent\/(self|host|metrics)|snapshot|operator\/autopilot\/(health|state))$/

/** Replaces what differs between any two runs: IDs, keys, indexes, sizes and times. */
const steady = (text: string): string =>
  text
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, 'ID')
    .replace(/([0-9a-f]{2}:){15,}[0-9a-f]{2}/g, 'ID')
    .replace(/-----BEGIN[^"]*/g, 'PEM')
    .replace(/"(\w*(Index|Ms|Bytes|Hash|SerialNumber|process|capacity|founded))":("[^"]*"|\d+)/g, '"$1":0')
    // The history numbers its entries, and a start does not always leave the same number of them.
    .replace(/"ID":\d+/g, '"ID":0')
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME')

function questionsFor(route: Route): readonly Question[] {
  const { method, pattern, isEndless } = route
  const name = `${method} ${pattern}`
  return ['', '/ns/default', '/ns/dev'].map((prefix) => ({
    text: `${method} ${prefix}${pattern}`,
    async ask({ host }) {
      // `join` dials the name in its path.
      const last = pattern.includes('/join/') ? host : pattern.includes('health/state') ? 'any' : 'x'
      const target = `${prefix}${pattern}${pattern.endsWith('/') ? last : ''}?node=x&enable=false`
      const body = name in bodies ? JSON.stringify(bodies[name]) : null
      const reply = await fetch(`http://${host}:8500${target}`, { method, body, redirect: 'manual' })
      const headers = ['x-proconsul-error', 'x-proconsul-namespace'].map((each) => reply.headers.get(each))
      const outcome = `${reply.status} ${headers.join(' ')}`
      if (!isEndless && !unsteady.test(name)) return `${outcome} ${steady(await reply.text())}`
      await reply.body?.cancel()
      return outcome
    },
  }))
}

const declared = features.flatMap(({ dnsNames = [] }) => dnsNames.map(({ label }) => label))
const subjects = [
  ...['x', 't.x', '_x._t', 'named', 'shared', 'consul', 'missing'].map((name) => `${name}.service`),
  ...['x', 'host'].map((name) => `${name}.node`),
  ...declared.flatMap((label) => [`x.${label}`, `_x._tcp.${label}`]),
  '_x._tcp',
  'x.service.grpc.port',
  '0a000001.addr',
  'service',
  '',
]
const places = ['', 'dc1', 'default.ns', 'dev.ns', 'dev.ns.dc1.dc', 'typo.ns', 'x.peer', 'dev.ns.x.peer']

function dnsQuestions(host: string): readonly Question[] {
  const names = subjects.flatMap((subject) => places.map((place) => [subject, place, 'consul']))
  const reversed = [host, '10.0.0.1', '10.0.0.2', '10.9.9.9'].map((ip) => ip.split('.').toReversed())
  const question = (labels: readonly string[], type: TypeName): Question => {
    const name = labels.filter(Boolean).join('.')
    return {
      text: `${type} ${name}`,
      async ask() {
        const { code, answers, additional } = await new DnsClient(host).ask({ name, type })
        const records = [...answers, ...additional].filter((each) => each.type !== 'SOA')
        return [code, ...records.map((each) => `${each.name} ${each.type} ${each.data}`).toSorted()].join()
      },
    }
  }
  return [
    ...names.flatMap((name) => (['A', 'SRV', 'CNAME', 'ANY'] as const).map((type) => question(name, type))),
    ...reversed.map((labels) => question([...labels, 'in-addr.arpa'], 'PTR')),
    question(['consul'], 'NS'),
  ]
}

/** The data arrives through two listeners, which do not depend on the guard. */
async function withAgent<T>(at: number, hcl: string, use: (agent: AgentProcess) => Promise<T>): Promise<T> {
  const [inDefault, inDev] = [{ host: `${net}.${at + 10}` }, { host: `${net}.${at + 20}` }]
  const listeners = Object.entries({ default: inDefault, dev: inDev }).map(
    ([name, { host }]) => `{ namespace = "${name}", http = "${host}:8500" }`,
  )
  const agent = new AgentProcess(`${net}.${at}`, 'host', [
    '-dev',
    '-hcl=telemetry { prometheus_retention_time = "1h" }',
    `-hcl=${hcl}`,
    `-hcl=namespace_listeners = [${listeners.join()}]`,
  ])
  try {
    await agent.start()
    await create(agent, 'dev')
    await becomes(async () => (await send(inDefault, 'GET /v1/catalog/service/consul')).json.length, 1)
    await becomes(async () => (await send(agent, 'GET /v1/connect/ca/roots')).json?.Roots?.length, 1)
    if (hcl.includes('"dev"'))
      await becomes(async () => (await send(inDev, 'GET /v1/health/node/host')).json?.length, 1)
    await fill(inDefault, inDev)
    return await use(agent)
  } finally {
    await agent.kill()
  }
}

async function fill(...ports: readonly [{ host: string }, { host: string }]): Promise<void> {
  const write = async (port: { host: string }, line: string, body: unknown) => {
    const reply = await send(port, line, body)
    expect(reply.status, `${line}: ${reply.text}`).toBe(200)
    return reply.json
  }
  const register = (port: { host: string }, Service: object) =>
    write(port, 'PUT /v1/catalog/register', { Node: 'y', Address: '10.0.0.2', Service })
  for (const port of ports) {
    for (const [line, body] of Object.entries(seeds)) await write(port, line, body)
    await register(port, { Service: 'named', Address: 'host.node.dc1.consul', Port: 80 })
  }
  const [inDefault, inDev] = ports
  await register(inDev, { Service: 'shared', Port: 80 })
  const token = await eventually('a token is issued', () =>
    write(inDev, 'POST /v1/peering/token', { PeerName: 'x' }),
  )
  await write(inDev, 'PUT /v1/peering/x', { Exports: ['shared', 'x'] })
  await write(inDefault, 'POST /v1/peering/establish', { PeerName: 'x', ...token })
  await write(inDefault, 'PUT /v1/peering/x', { SharedNames: ['shared'], Exports: ['x'] })
  for (const port of ports) {
    await becomes(async () => (await send(port, 'GET /v1/health/service/x?peer=x')).json?.length, 1)
    await becomes(async () => (await send(port, 'GET /v1/peering/x')).json.State, 'ACTIVE')
  }
  await becomes(async () => (await send(inDefault, 'GET /v1/health/service/shared')).json?.length, 1)
}

async function isReported(agent: AgentProcess, { ask }: Question): Promise<boolean> {
  const count = async () => {
    const { text } = await send(agent, 'GET /v1/agent/metrics?format=prometheus')
    return Number(/^consul_namespace_refused (\d+)$/m.exec(text)?.[1] ?? 0)
  }
  const before = await count()
  await ask(agent)
  return (await count()) > before
}

const stopsAgent = ({ pattern }: Route): boolean => pattern === '/v1/agent/leave'
const isRefusal = (answer = ''): boolean => /^400 namespace\.(required|not-served) /.test(answer)

test.each([
  ['is fixed to default', 1, 'default_namespace = "default"', 'default'],
  ['is fixed to dev', 2, 'default_namespace = "dev"', 'dev'],
  ['needs a name', 3, '', undefined],
])('at a port that %s, an answer stays the same, or the trial reports it', async (_, at, hcl, only) => {
  const [reads, writes] = [false, true].map((isWrite) =>
    routes.all.filter((route) => route.isWrite === isWrite && !stopsAgent(route)).flatMap(questionsFor),
  ) as [Question[], Question[]]
  const questions = [...reads, ...dnsQuestions(`${net}.${at}`), ...writes]
  const [leave] = routes.all.filter(stopsAgent).flatMap(questionsFor) as [Question]

  const guarded = new Map<Question, string>()
  await withAgent(at, `${hcl} strict_namespaces = true`, async (agent) => {
    for (const question of [...questions, leave]) guarded.set(question, await question.ask(agent))
  })

  const unreported: Record<string, { trial: string | undefined; guard: string | undefined }> = {}
  await withAgent(at, `${hcl} strict_namespaces_trial = true`, async (agent) => {
    const note = (question: Question, trial?: string) =>
      (unreported[question.text] = { trial, guard: guarded.get(question) })
    // The trial runs a write that the guard has refused. Those come last, so that the others see the same data.
    const refused = questions.filter((each) => isRefusal(guarded.get(each)))
    for (const question of questions.filter((each) => !isRefusal(guarded.get(each)))) {
      const answer = await question.ask(agent)
      if (answer !== guarded.get(question) && !(await isReported(agent, question))) note(question, answer)
    }
    for (const question of refused) if (!(await isReported(agent, question))) note(question)
    expect(refused.length).toBeGreaterThan(100)
    expect(await leave.ask(agent)).toBe(guarded.get(leave))
  })

  const lists = only ? ['', '/ns/default', '/ns/dev'].map((prefix) => `GET ${prefix}/v1/namespaces`) : []
  const namesIn = (answer = '') => [...answer.matchAll(/"Name":"(\w+)"/g)].map(([, name]) => name)
  for (const list of lists) {
    expect(namesIn(unreported[list]?.trial)).toEqual(['default', 'dev'])
    expect(namesIn(unreported[list]?.guard)).toEqual([only])
  }
  expect(Object.entries(unreported).filter(([text]) => !lists.includes(text))).toEqual([])
  const targets = [...guarded].filter(
    ([{ text }, answer]) => text.startsWith('SRV') && answer.includes(' SRV '),
  )
  expect(targets.length).toBeGreaterThan(20)
})
