/** The command against the real API and state, with programs that only pretend to run. */
import { randomUUID } from 'node:crypto'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createRegistryApi, fromNode, startListener, type Listener } from '../../src/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { seededRandom } from '../../src/base/random.ts'
import { systemClock } from '../../src/agent/system-clock.ts'
import { AgentApi } from '../../src/cli/agent-api.ts'
import { LockKeys } from '../../src/cli/lock/lock-keys.ts'
import type { Program } from '../../src/cli/program.ts'
import type { CliEnvironment } from '../../src/cli/environment.ts'
import { aCheck, aNode } from '../state/builders.ts'
import { eventually } from '../support/eventually.ts'
import { LocalRegistry } from '../support/local-registry.ts'
import { RecordedAgent, runWith, type Outcome } from './fake-environment.ts'
import { routes } from '../support/routes.ts'
import { apiConfig } from '../support/api-config.ts'

let registry: LocalRegistry
let listener: Listener

beforeEach(async () => {
  registry = Object.assign(new LocalRegistry(), { newId: randomUUID })
  const node = aNode({ name: 'n1' })
  const checks = [aCheck({ id: 'serfHealth' })]
  registry.apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks })
  const parts = {
    registry,
    clock: systemClock,
    random: seededRandom(1),
    log: silentLogger,
    metrics: silentMetrics,
    addressOwnerAt: () => undefined,
    routes,
  }
  const api = createRegistryApi(parts, { ...apiConfig, sessionTtlMinMs: 1 })
  const handler = fromNode('n1', (request) =>
    request.path === '/v1/agent/self'
      ? Promise.resolve({ status: 200, headers: {}, body: Buffer.from('{}') })
      : api(request),
  )
  listener = await startListener({ routes, handler }, { host: '127.0.15.1', port: 0 })
})
afterEach(async () => {
  for (const { programs, outcome } of started.splice(0)) {
    for (const program of programs) program.end()
    await outcome
  }
  await listener.stop()
})

/** A program that runs until it is told to end. */
class FakeProgram {
  readonly program: Program
  readonly signals: string[] = []
  #isRunning = true
  readonly #ended = Promise.withResolvers<string | undefined>()

  constructor(program: Program) {
    this.program = program
  }

  end(fault?: string): void {
    this.#isRunning = false
    this.#ended.resolve(fault)
  }

  running(): ReturnType<CliEnvironment['startProgram']> {
    const signal = (name: string): void => {
      this.signals.push(name)
      this.end(`signal: ${name}`)
    }
    return {
      pid: 7,
      ended: this.#ended.promise,
      signal,
      isRunning: () => this.#isRunning,
      wasKilled: () => false,
      release: () => {},
      terminateOrphans: () => {},
    }
  }
}

interface Started {
  readonly outcome: Promise<Outcome>
  readonly programs: readonly FakeProgram[]
  /** Resolves with the program once it runs. */
  program(): Promise<FakeProgram>
}

const started: Started[] = []

function start(args: string, changes: Partial<CliEnvironment> = {}): Started {
  const { host, port } = listener.address as { host: string; port: number }
  const programs: FakeProgram[] = []
  const outcome = runWith(['lock', ...args.split(' ')], {
    environment: { CONSUL_HTTP_ADDR: `${host}:${port}` },
    startProgram(program) {
      const fake = new FakeProgram(program)
      programs.push(fake)
      return fake.running()
    },
    ...changes,
  })
  const one = { outcome, programs, program: () => eventually('the program runs', () => programs[0]) }
  started.push(one)
  return one
}

const keys = (): readonly string[] => registry.state.kvKeys('', '').run().value
const sessions = (): readonly unknown[] => registry.state.sessions().run().value

test('locks are known by their flags however an agent writes its JSON, and never by an old answer', async () => {
  const pair = '[\n    {\n        "Key": "a/.lock",\n        "Flags": 3304740253564472344\n    }\n]'
  const agent = new RecordedAgent({ 'GET /v1/kv/a/.lock?consistent': [200, pair] })
  await agent.start()
  const api = new AgentApi({
    flags: { 'http-addr': agent.address, stale: true },
    environment: {},
    errorPrefix: 'Error',
  })
  const { keys: found } = await new LockKeys(api).read('a/.lock')
  await agent.stop()
  expect(found).toEqual([{ Key: 'a/.lock', Flags: '3304740253564472344' }])
})

test('the program runs in a shell while the lock is held, and nothing is left of it', async () => {
  const { program, outcome } = start('-verbose jobs/a echo hi')
  const running = await program()
  expect(running.program).toMatchObject({
    command: '/bin/sh',
    args: ['-c', 'echo hi'],
    environment: { CONSUL_LOCK_HELD: 'true' },
    withInput: false,
  })
  const held = registry.state.kv('jobs/a/.lock').run().value
  expect(held).toMatchObject({ flags: 0x2ddccbc058a50c18n, lockIndex: 1 })
  expect(registry.state.sessions().run().value).toMatchObject([
    { id: held?.session, name: `Consul lock for 'echo hi' at 'jobs/a'`, ttl: '15s', node: 'n1' },
  ])
  running.end()
  expect(await outcome).toEqual({
    code: 0,
    stderr: '',
    stdout: [
      'Setting up lock at path: jobs/a/.lock',
      'Attempting lock acquisition',
      'Starting handler',
      'Child terminated, releasing lock',
      'Cleanup succeeded\n',
    ].join('\n'),
  })
  expect([keys(), sessions(), registry.state.lockDelays().run().value]).toEqual([[], [], []])
})

test('the next one waits for its turn, and its fencing token is larger', async () => {
  const first = start('a one')
  const { environment } = (await first.program()).program
  const second = start('a two')
  await eventually('both have a session', () => sessions().length === 2)
  expect(second.programs).toEqual([])
  first.programs[0]?.end()
  const next = await second.program()
  const tokens = [environment, next.program.environment].map((each) =>
    Number(each['PROCONSUL_FENCING_TOKEN']),
  )
  expect(tokens[1]).toBeGreaterThan(tokens[0] as number)
  next.end()
  expect(await Promise.all([first.outcome, second.outcome])).toMatchObject([{ code: 0 }, { code: 0 }])
})

test('as many run as may hold the lock', async () => {
  const holders = [start('-n=2 a one'), start('-n=2 a two')]
  const programs = await Promise.all(holders.map((holder) => holder.program()))
  const third = start('-n=2 a three')
  await eventually('it waits', () => sessions().length === 3)
  expect(third.programs).toEqual([])
  programs[0]?.end()
  const next = await third.program()
  for (const program of [...programs, next]) program.end()
  const outcomes = await Promise.all([...holders, third].map(({ outcome }) => outcome))
  expect(outcomes.map(({ code }) => code)).toEqual([0, 0, 0])
  expect(keys()).toEqual([])
})

test('the place of a failed holder stays taken until its lock delay has passed', async () => {
  const failing = start('-n=2 a one')
  await failing.program()
  const ids = registry.state
    .sessions()
    .run()
    .value.map(({ id }) => id)
  await start('-n=2 a two').program()
  registry.apply({ type: 'end-sessions', ids })
  await failing.outcome
  expect(await start('-n=2 -timeout=300ms a three').outcome).toMatchObject({ code: 1 })
  registry.apply({ type: 'end-lock-delays', delays: registry.state.lockDelays().run().value })
  await start('-n=2 a four').program()
  expect(keys()).not.toContain(`a/${ids[0]}`)
})

test('the lock delay covers the TTL, and one that cannot is a warning', async () => {
  await start('-session-ttl=40s a one').program()
  expect(sessions()).toMatchObject([{ lockDelayMs: 45_000 }])
  const { program, outcome } = start('-lock-delay=1s b one')
  ;(await program()).end()
  expect(await outcome).toMatchObject({ code: 0, stderr: expect.stringContaining('-lock-delay below 15s') })
})

test('losing the lock ends the program with an error', async () => {
  const { program, outcome } = start('a work')
  const running = await program()
  const ids = registry.state
    .sessions()
    .run()
    .value.map(({ id }) => id)
  registry.apply({ type: 'end-sessions', ids })
  expect(await outcome).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Lock lost: the program was ended early\n'),
  })
  expect(running.signals[0]).toBe('SIGTERM')
})

test('if the session cannot be renewed for its whole TTL, the program ends before the servers release the lock', async () => {
  const { program, outcome } = start('-session-ttl=1s -monitor-retry=1000000 a work')
  // On a slow machine it may be over before the program runs.
  await Promise.race([program(), outcome])
  await listener.stop()
  const { code, stderr } = await outcome
  expect(code).toBe(1)
  expect(stderr).toMatch(/^(Lock lost|Lock acquisition failed: the session could not be renewed)/m)
})

test('a request to stop ends the program and frees the lock at once', async () => {
  const stop = Promise.withResolvers<'SIGINT'>()
  const { program, outcome } = start('a work', { onStop: (run) => void stop.promise.then(run) })
  const running = await program()
  stop.resolve('SIGINT')
  expect((await outcome).code).toBe(1)
  expect(running.signals[0]).toBe('SIGINT')
  expect([keys(), registry.state.lockDelays().run().value]).toEqual([[], []])
})

/** Signals that this process would get. */
function aTerminal(): { readonly onSignal: CliEnvironment['onSignal']; raise(name: string): void } {
  const heard = new Map<string, () => void>()
  return {
    onSignal: (name, run) => void heard.set(name, run),
    raise: (name) => heard.get(name)?.(),
  }
}

test.each(['SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'])(
  '%s ends a command that waits for the lock, and reaches the program of one that holds it',
  async (signal) => {
    const [holder, waiter] = [aTerminal(), aTerminal()]
    const first = start('a work', { onSignal: holder.onSignal })
    const running = await first.program()
    const second = start('a other', { onSignal: waiter.onSignal })
    await eventually('both have a session', () => sessions().length === 2)
    waiter.raise(signal)
    expect(await second.outcome).toMatchObject({ code: 1 })
    expect(second.programs).toEqual([])
    expect(running.signals).toEqual([])
    holder.raise(signal)
    expect(await first.outcome).toMatchObject({ code: 0 })
    expect(running.signals).toEqual([signal])
    expect([keys(), sessions()]).toEqual([[], []])
  },
)

test('a failed program is reported, and only changes the exit code with -child-exit-code', async () => {
  const codes = { 'a work': 0, '-child-exit-code a work': 2 }
  for (const [args, code] of Object.entries(codes)) {
    const { program, outcome } = start(args)
    ;(await program()).end('exit status 3')
    expect(await outcome).toEqual({ code, stdout: '', stderr: 'Error running handler: exit status 3\n' })
  }
})

test('without a shell the words stay as they are', async () => {
  const { program } = start('-shell=false -pass-stdin a echo $HOME')
  const { command, args, withInput } = (await program()).program
  expect({ command, args, withInput }).toEqual({ command: 'echo', args: ['$HOME'], withInput: true })
})

test('a timeout ends the command, and leaves no session behind', async () => {
  const { program } = start('a work')
  await program()
  expect(await start('-timeout=10ms a other').outcome).toEqual({
    code: 1,
    stdout: '',
    stderr: 'Shutdown triggered or timeout during lock acquisition\n',
  })
  expect(sessions()).toHaveLength(1)
})

test.each(['-timeout=1ms', '-timeout=500us', '-timeout=1000h', '-n=2 -timeout=1ms'])(
  'a free lock is acquired with %s',
  async (flags) => {
    const { program, outcome } = start(`${flags} a work`)
    ;(await program()).end()
    expect(await outcome).toMatchObject({ code: 0 })
  },
)

test('a lock for one and one for several do not mix', async () => {
  const one = start('a work')
  await one.program()
  const several = start('-n=2 b work')
  await several.program()
  const refusals = [
    ['-n=2 a x', 'Existing key does not match semaphore use'],
    ['b x', 'Existing key does not match lock use'],
    ['-n=3 b x', 'semaphore limit conflict (lock: 2, local: 3)'],
  ] as const
  for (const [args, reason] of refusals) {
    expect(await start(args).outcome).toMatchObject({
      code: 1,
      stderr: `Lock acquisition failed: ${reason}\n`,
    })
  }
})

test.each([
  ['a', 'Key prefix and child command must be specified'],
  ['-n=0 a x', 'Lock holder limit must be positive'],
  ['-timeout=-1s a x', 'Timeout must be positive'],
  ['-monitor-retry=-1 a x', `Number for 'monitor-retry' must be >= 0`],
])('%s: %s', async (args, sentence) => {
  expect(await start(args).outcome).toEqual({ code: 1, stdout: '', stderr: `${sentence}\n` })
})
