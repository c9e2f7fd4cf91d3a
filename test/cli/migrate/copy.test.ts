/** `proconsul migrate -copy` between a server that answers like Consul's leader and one of ours, over HTTP. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { locate } from '../../../sdk/src/transport/request.ts'
import { startListener, type Listener } from '../../../src/api/index.ts'
import { AgentApi } from '../../../src/cli/agent-api.ts'
import { longRequest } from '../../../src/cli/migrate/long-request.ts'
import { failure } from '../../../src/base/failure.ts'
import { fixedPort } from '../../../src/domain/namespace.ts'
import { selectNamespace } from '../../../src/namespaces/api/select.ts'
import { type ApiHandler, type ApiReply, replyOf } from '../../../src/ports/request.ts'
import { creation } from '../../namespaces/log.ts'
import { registryWorld, type RegistryWorld } from '../../support/api-world.ts'
import { eventually } from '../../support/eventually.ts'
import type { LocalRegistry } from '../../support/local-registry.ts'
import { type Outcome, runWith } from '../fake-environment.ts'
import { classify, routes } from '../../support/routes.ts'

const json = (value: unknown): ApiReply => ({
  status: 200,
  headers: { 'Content-Type': 'application/json' },
  body: Buffer.from(JSON.stringify(value)),
})

function set({ registry }: { readonly registry: LocalRegistry }, key: string, text: string): void {
  const value = Buffer.from(text)
  registry.apply({ type: 'kv-set', key, value, flags: 0, cas: undefined })
}

const valueOf = (side: { readonly registry: LocalRegistry }, key: string): string | undefined =>
  side.registry.state.kv(key).run().value?.value?.toString()

class Side {
  readonly #world: RegistryWorld
  readonly registry: LocalRegistry
  /** How it answers instead. */
  intercept: (answer: ApiHandler) => ApiHandler = (answer) => answer
  readonly #self: () => object
  #listener: Listener | undefined

  constructor(self: (registry: LocalRegistry) => object, world = registryWorld()) {
    this.#world = world
    this.registry = world.registry
    this.#self = () => self(this.registry)
  }

  /** Another agent of the same cluster. */
  sibling(): Side {
    return new Side(this.#self, this.#world)
  }

  async start(host: string): Promise<void> {
    const answer: ApiHandler = async (request) => {
      if (request.path === '/v1/agent/self') return json(this.#self())
      if (/^\/v1\/(?:agent\/members|status\/peers)$/.test(request.path)) return json([])
      return this.#world.api(request)
    }
    const handler: ApiHandler = (request) => this.intercept(answer)(request)
    this.#listener = await startListener({ routes, handler }, { host, port: 0 })
  }

  get address(): string {
    const { host, port } = (this.#listener as Listener).address
    return `${host}:${port}`
  }

  async stop(): Promise<void> {
    await this.#listener?.stop()
  }
}

let consulLeads = true
let consul: Side
let ours: Side
/** A port that was free a moment ago: the other server of Consul, which is stopped. */
let stopped: string

beforeEach(async () => {
  consulLeads = true
  consul = new Side(({ index }) => {
    const latest_configuration = `[{Suffrage:Voter ID:one Address:127.0.15.2:1} {Suffrage:Voter ID:two Address:${stopped}}]`
    const indexes = {
      applied_index: `${index}`,
      commit_index: `${index}`,
      last_log_term: '2',
      fsm_pending: '0',
    }
    return {
      Config: { Datacenter: 'dc1', NodeID: 'one', Version: '1.21.0' },
      Stats: {
        runtime: { version: 'go1.24' },
        consul: { leader_addr: consulLeads ? '127.0.15.2:1' : '' },
        raft: { state: consulLeads ? 'Leader' : 'Follower', latest_configuration, ...indexes },
      },
    }
  })
  ours = new Side(() => ({
    Config: { Datacenter: 'dc1', NodeID: 'new', Version: '0.3.0' },
    Stats: { runtime: { version: 'v24.0.0' } },
  }))
  const other = new Side(() => ({}))
  await Promise.all([consul.start('127.0.15.2'), ours.start('127.0.15.3'), other.start('127.0.15.4')])
  stopped = other.address
  await other.stop()
  set(consul, 'a', '1')
})
afterEach(() => Promise.all([consul.stop(), ours.stop()]))

function migrate(changes: Parameters<typeof runWith>[1] = {}, target = ours.address): Promise<Outcome> {
  return runWith(['migrate', '-copy', `-http-addr=${target}`, consul.address], changes)
}

test('a key that changes is copied again, until Consul has no leader any more', async () => {
  const moved = migrate()
  await eventually('the first copy', () => valueOf(ours, 'a') === '1')
  set(consul, 'a', '2')
  await eventually('the next copy', () => valueOf(ours, 'a') === '2')
  set(consul, 'a', '3')
  consulLeads = false
  const { code, stdout } = await moved
  expect(stdout).toContain('The new cluster is ready. It has everything that Consul had: 1 key.')
  expect([code, valueOf(ours, 'a')]).toEqual([0, '3'])
})

test.each([
  ['a naming port', { kind: 'naming', namespace: 'default', isTrial: false }, {}, 0],
  ['a fixed port', fixedPort('dev'), {}, 0],
  ['a listener', fixedPort('dev'), { listener: fixedPort('dev') }, 1],
] as const)('copies pass the guard, but end at once at a listener: %s', async (_, rule, port, refusals) => {
  const moved = migrate()
  await eventually('the first copy', () => valueOf(ours, 'a') === '1')
  const onRefusal = vi.fn<() => void>()
  const parts = { rule, onRefusal, handle: () => expect.unreachable(), mayExist: async () => true }
  ours.intercept = (answer) => (request) => selectNamespace(parts, answer)(classify({ ...request, ...port }))
  set(consul, 'a', '2')
  consulLeads = false
  expect([(await moved).code, valueOf(ours, 'a')]).toEqual(refusals ? [1, '1'] : [0, '2'])
  expect(onRefusal).toHaveBeenCalledTimes(refusals)
})

test('a copy that arrived although its answer was lost is not mistaken for the data of somebody else', async () => {
  let copies = 0
  ours.intercept = (answer) => async (request) => {
    const reply = await answer(request)
    if (request.method !== 'PUT') return reply
    copies += 1
    if (copies !== 2) return reply
    set(consul, 'a', '3')
    return replyOf(failure('link.lost', { address: 'a:8300' }))
  }
  const moved = migrate()
  await eventually('the first copy', () => copies === 1)
  set(consul, 'a', '2')
  await eventually('a copy of the newest value', () => valueOf(ours, 'a') === '3')
  consulLeads = false
  const { code, stderr } = await moved
  expect(stderr).toContain('Trying again: Error querying the new cluster')
  expect(code).toBe(0)
})

test('what somebody else wrote to the new cluster is named and not overwritten', async () => {
  const moved = migrate()
  await eventually('the first copy', () => valueOf(ours, 'a') === '1')
  set(ours, 'mine', 'x')
  set(consul, 'a', '2')
  const { code, stderr } = await moved
  expect(code).toBe(1)
  expect(stderr).toContain('Clients wrote to the new cluster during the migration')
  expect(stderr).toContain('key mine')
  expect([valueOf(ours, 'mine'), valueOf(ours, 'a')]).toEqual(['x', '1'])
})

test.each([[[]], [['-force']]])('a cluster with a peering gets no copy, with the flags %j', async (flags) => {
  ours.registry.apply({ type: 'change-peering', verb: 'create', name: 'east', id: '1' })
  const outcome = await runWith(['migrate', '-copy', ...flags, `-http-addr=${ours.address}`, consul.address])
  expect(outcome).toMatchObject({ code: 1, stderr: expect.stringContaining('has peerings: east.') })
  expect(valueOf(ours, 'a')).toBeUndefined()
})

test.each([[[]], [['-force']]])(
  'a cluster with a namespace is told to delete it, with the flags %j',
  async (flags) => {
    const { registry } = ours
    registry.stores.apply(++registry.index, creation('dev'))
    registry.snapshot = () => ({ index: registry.index, term: 1, content: registry.stores.snapshot() })
    const outcome = await runWith([
      'migrate',
      '-copy',
      ...flags,
      `-http-addr=${ours.address}`,
      consul.address,
    ])
    expect(outcome).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/namespaces: dev\.\n.*namespace delete/),
    })
    expect(outcome.stderr).not.toContain('-force')
  },
)

test.each([
  ['http://me:hush@A', 'http://A'],
  ['me:hush@A me:x@hush@A', 'A,A'],
  ['A,http://A', 'A,http://A'],
])('the report shows %s as %s', async (typed, shown) => {
  const given = typed.replaceAll('A', consul.address).split(' ')
  const { stdout, stderr } = await runWith([
    'migrate',
    '-format=json',
    `-http-addr=me:hush@${ours.address}`,
    ...given,
  ])
  expect(stdout + stderr).not.toContain('hush')
  expect(stdout).toContain(`-http-addr=${ours.address} ${shown.replaceAll('A', consul.address)}`)
})

test('data from before is only replaced with -force', async () => {
  set(ours, 'old', 'x')
  const { code, stderr } = await migrate()
  expect(code).toBe(1)
  expect(stderr).toContain('The new cluster contains data that Consul does not have: key old')
  expect(valueOf(ours, 'old')).toBe('x')
  consulLeads = true
  const stop = Promise.withResolvers<'SIGINT'>()
  const forced = runWith(['migrate', '-copy', '-force', `-http-addr=${ours.address}`, consul.address], {
    nextStop: () => stop.promise,
  })
  await eventually('the copy', () => valueOf(ours, 'a') === '1')
  stop.resolve('SIGINT')
  await forced
  expect(valueOf(ours, 'old')).toBeUndefined()
})

test('if an agent of the new cluster ends, another one receives the next copy', async () => {
  const second = ours.sibling()
  await second.start('127.0.15.5')
  onTestFinished(() => second.stop())
  const moved = migrate({}, `${ours.address},${second.address}`)
  await eventually('the first copy', () => valueOf(ours, 'a') === '1')
  await ours.stop()
  set(consul, 'a', '2')
  await eventually('the next copy', () => valueOf(second, 'a') === '2')
  consulLeads = false
  expect(await moved).toMatchObject({ code: 0, stdout: expect.stringContaining('The new cluster is ready') })
})

test('what somebody else wrote while an agent ended is not overwritten through the next one', async () => {
  const second = ours.sibling()
  await second.start('127.0.15.5')
  onTestFinished(() => second.stop())
  ours.intercept = (answer) => async (request) => {
    const reply = await answer(request)
    if (request.method !== 'PUT') return reply
    set(ours, 'mine', 'x')
    // So that the command ends in any case.
    consulLeads = false
    return replyOf(failure('link.lost', { address: 'a:8300' }))
  }
  const { code, stderr } = await migrate({}, `${ours.address},${second.address}`)
  expect([code, valueOf(ours, 'mine')]).toEqual([1, 'x'])
  expect(stderr).toContain('key mine')
})

test('an election in Consul does not end the command, neither at its beginning nor later', async () => {
  let elections = 0
  consul.intercept = (answer) => async (request) => {
    if (request.path !== '/v1/snapshot' || (elections !== 0 && elections !== 2)) return answer(request)
    elections += 1
    return { status: 500, headers: {}, body: Buffer.from('No cluster leader') }
  }
  const moved = migrate()
  await eventually('the first copy', () => valueOf(ours, 'a') === '1')
  elections = 2
  set(consul, 'a', '2')
  await eventually('the next copy', () => valueOf(ours, 'a') === '2')
  consulLeads = false
  const { code, stderr } = await moved
  const sentence = 'Trying again: Error querying Consul: Unexpected response code: 500 (No cluster leader)'
  expect(stderr.split(sentence)).toHaveLength(3)
  expect(code).toBe(0)
})

test('a mistake ends the command at once', async () => {
  const refused = { status: 403, headers: {}, body: Buffer.from('Permission denied') }
  consul.intercept = (answer) => async (request) =>
    request.path === '/v1/snapshot' ? refused : answer(request)
  expect(await migrate()).toEqual({
    code: 1,
    stdout: '',
    stderr: 'Error querying Consul: Unexpected response code: 403 (Permission denied)\n',
  })
  const address = `${consul.address},${ours.address}`
  const { code, stderr } = await migrate({}, consul.address)
  expect([code, stderr]).toEqual([1, expect.stringContaining('is Consul too')])
  await consul.stop()
  expect((await runWith(['migrate', '-copy', `-http-addr=${ours.address}`, address])).stderr).toMatch(
    /^Error querying Consul: no answer from an agent at .*; specify the address of a running agent\n$/,
  )
})

test('a request ends when the host of its agent is gone', async () => {
  const silent = createServer(() => {}).listen(0, '127.0.15.6')
  await once(silent, 'listening')
  onTestFinished(() => silent.closeAllConnections())
  onTestFinished(() => void silent.close())
  const flags = { 'http-addr': `127.0.15.6:${(silent.address() as AddressInfo).port}` }
  const agent = new AgentApi({ flags, environment: {}, errorPrefix: 'Error' })
  const asked = longRequest(agent, locate('GET /v1/snapshot'), { everyMs: 5, questions: 2 })
  await expect(asked).rejects.toThrow(/^The agent at .* is no longer responding$/)
})

test('Ctrl-C ends the command and leaves both clusters as they are', async () => {
  const stop = Promise.withResolvers<'SIGINT'>()
  const moved = migrate({ nextStop: () => stop.promise })
  await eventually('the first copy', () => valueOf(ours, 'a') === '1')
  stop.resolve('SIGINT')
  const { code, stderr } = await moved
  expect(code).toBe(1)
  expect(stderr).toContain('Stopped. The new cluster has the last copy, and Consul is unchanged.')
  expect([valueOf(ours, 'a'), valueOf(consul, 'a')]).toEqual(['1', '1'])
})
