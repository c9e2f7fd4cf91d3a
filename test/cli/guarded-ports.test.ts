/** Commands at ports with the agent's real guard, behind which every request gets an empty answer. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { startListener } from '../../src/api/http/listener.ts'
import { jsonReply, textReply } from '../../src/api/replies.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { fixedPort, openPort, type PortRule } from '../../src/domain/namespace.ts'
import { AgentApi } from '../../src/cli/agent-api.ts'
import { listClusterServices } from '../../src/cli/backup/cluster-services.ts'
import { marksLostBy } from '../../src/cli/backup/production-marks.ts'
import { Refusals } from '../../src/namespaces/agent/refusals.ts'
import { selectNamespace } from '../../src/namespaces/api/select.ts'
import type { ClassifiedHandler } from '../../src/ports/route.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { routes } from '../support/routes.ts'
import { runWith } from './fake-environment.ts'
import { directoryOf, saying } from './kv/world.ts'

const rules = {
  open: openPort('default'),
  'open for dev': openPort('dev'),
  fixed: fixedPort('dev'),
  'fixed to default': fixedPort('default'),
  naming: { kind: 'naming', namespace: 'default', isTrial: false },
  trial: { kind: 'naming', namespace: 'default', isTrial: true },
} satisfies Record<string, PortRule>
type Kind = keyof typeof rules

const probes = new Set(['/v1/status/leader', '/v1/agent/version', '/v1/agent/checks'])

/** The port becomes `later` once the command has got past its probes, as if the agent had restarted. */
async function portOf(first: Kind, later = first) {
  const refusals = new Refusals({ clock: new ManualClock(), log: silentLogger, metrics: silentMetrics })
  const served: string[] = []
  const answer: ClassifiedHandler = async ({ namespace, path }) => {
    served.push(`${namespace} ${path}`)
    if (/connect|session/.test(path)) return textReply(500, 'No cluster leader')
    if (path === '/v1/namespaces')
      return jsonReply([{ Name: 'default' }, { Name: 'dev' }, { Name: 'prod', Production: true }])
    return jsonReply(path === '/v1/agent/self' ? { Config: { NodeName: 'n' } } : [])
  }
  const handler: ClassifiedHandler = (request) =>
    selectNamespace(
      {
        rule: rules[probes.has(request.path) ? first : later],
        onRefusal: (refused, rule) => refusals.noteRequest(refused, rule),
        handle: (_, passed) => answer(passed),
        mayExist: async () => true,
      },
      answer,
    )(request)
  const listener = await startListener({ routes, handler }, { host: '127.0.0.1', port: 0 })
  onTestFinished(() => listener.stop())
  const environment = { CONSUL_HTTP_ADDR: `127.0.0.1:${listener.address.port}` }
  const run = (line: string, stop = new Promise<void>(() => {})) =>
    runWith(
      line.split(' ').map((word) => word.replace('FOLDER', () => directoryOf({}))),
      {
        environment,
        nextStop: () => stop.then(() => 'SIGTERM'),
      },
    )
  async function runUntil(line: string, request: string): Promise<void> {
    const reached = vi.waitFor(() => expect(served).toContain(request), 20_000)
    expect(await run(line, reached)).toMatchObject({ code: 0 })
    await reached
  }
  return {
    address: environment.CONSUL_HTTP_ADDR,
    run,
    runUntil,
    served,
    reports: () => refusals.conditions(),
  }
}

const proxy = 'connect proxy -service=web -upstream=db:9191'
const certificates = 'connect grpc-certificates -service=web -cert-dir=FOLDER'
const backups = 'snapshot agent -local-path=FOLDER'

test.each([
  proxy,
  certificates,
  'connect envoy -gateway=mesh -register',
  'connect grpc-bootstrap',
  'exec uptime',
])('%s does not choose default by itself, and names the remedy for its port', async (line) => {
  const [naming, fixed] = [await portOf('naming'), await portOf('fixed')]
  expect(await naming.run(line)).toMatchObject(
    saying(1, 'strict_namespaces; to use it there, pass -namespace=default'),
  )
  expect(await fixed.run(line)).toMatchObject(
    saying(1, 'serves only "dev"; to use it there, give default a port'),
  )
  expect([naming.served, fixed.served, naming.reports()]).toEqual([[], ['dev /v1/agent/checks'], []])
})

test.each([proxy, certificates])('a running %s names default once its port requires that', async (line) => {
  const port = await portOf('open', 'naming')
  await port.runUntil(line, 'default /v1/agent/connect/ca/leaf/web')
})

test.each([
  ['open', 'naming'],
  ['open', 'open for dev'],
  ['open', 'trial'],
  ['naming', 'naming'],
] as const)(
  'from %s to %s, the snapshot agent sends nothing elsewhere, and is not reported',
  async (first, later) => {
    const port = await portOf(first, later)
    await port.runUntil(backups, 'default /v1/session/create')
    expect(port.served.filter((each) => !each.startsWith('default '))).toEqual([])
    expect(port.reports()).toEqual([])
  },
)

test.each([proxy, certificates, backups].flatMap((line) => [line, `${line} -namespace=default`]))(
  'a running %s exits once its port serves only dev',
  async (line) => {
    const port = await portOf('open', 'fixed')
    expect(await port.run(line)).toMatchObject(saying(1, 'serves only another; give default a port'))
  },
)

test.each([
  ['naming', 'debug -duration=1ms -capture=agent -capture=members -capture=host -output=FOLDER/debug'],
  ['fixed', 'debug -duration=1ms -capture=agent -output=FOLDER/debug'],
  ['naming', 'namespace delete -namespace=default dev'],
  ['fixed', 'namespace delete -namespace=default dev'],
  ['naming', 'maint -disable -namespace=default'],
  ['naming', 'maint -disable -namespace=dev -service=web'],
  ['fixed', 'maint -disable'],
  ['fixed', 'maint -disable -namespace=default'],
  ['fixed', 'health services'],
] as const)('at a %s port, %s works and is not reported', async (kind, line) => {
  const port = await portOf(kind)
  expect(await port.run(line)).toMatchObject({ code: 0 })
  expect(port.reports()).toEqual([])
})

test.each([
  ['naming', 'maint -enable', 'confirm it with -namespace=default'],
  ['fixed', 'namespace delete dev', 'confirm it with -namespace=default'],
  ['naming', 'kv delete -recurse p', 'This port needs a namespace'],
  ['fixed', 'kv delete -recurse p', 'Only this port chose "dev"'],
] as const)('at a %s port, %s says: %s', async (kind, line, text) => {
  expect(await (await portOf(kind)).run(line)).toMatchObject(saying(1, text))
})

test('a fixed port lists only its namespace, except to our commands', async () => {
  const { address, run } = await portOf('fixed')
  expect(await (await fetch(`http://${address}/v1/namespaces`)).json()).toEqual([{ Name: 'dev' }])
  expect(JSON.parse((await run('namespace list -format=json')).stdout)).toHaveLength(3)
})

test('at a fixed port, a restore does not take default for all namespaces', async () => {
  const { address } = await portOf('fixed to default')
  const api = new AgentApi({ flags: { 'http-addr': address }, environment: {}, errorPrefix: '' })
  expect(await listClusterServices(api)).toBeUndefined()
  expect(await marksLostBy([{ name: 'prod' }], api)).toEqual(['prod'])
})
