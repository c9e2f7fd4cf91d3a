/** The life of an agent's process, with an agent that only notes what is asked of it. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { failure } from '../../src/base/failure.ts'
import type { RunningAgent } from '../../src/boot/start.ts'
import type { CliEnvironment } from '../../src/cli/environment.ts'
import { runWith } from './fake-environment.ts'

type Signal = 'SIGINT' | 'SIGTERM'

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-agent-'))
})
afterAll(() => rmSync(folder, { recursive: true }))

const notes: string[] = []
const waiting: ((signal: Signal) => void)[] = []
beforeEach(() => {
  notes.length = 0
  waiting.length = 0
})

const forever = new Promise<never>(() => {})
const nextStop: CliEnvironment['nextStop'] = () => new Promise((resolve) => void waiting.push(resolve))

/** As the system does it: in a turn of its own, to all who wait. */
function raise(signal: Signal): void {
  setImmediate(() => {
    for (const resolve of waiting.splice(0)) resolve(signal)
  })
}

/** Runs an agent that gets `signal` once it is up. */
function run(argv: readonly string[], signal: Signal | undefined, changes: Partial<RunningAgent> = {}) {
  const note = (what: string) => async () => void notes.push(what)
  const startAgent: CliEnvironment['startAgent'] = async () => {
    if (signal) raise(signal)
    return {
      leave: note('leave'),
      stop: note('stop'),
      reconfigure: note('reconfigure'),
      ended: forever,
      isLeaving: () => false,
      ...changes,
    }
  }
  return runWith(argv, { startAgent, nextStop })
}

const server = ['agent', '-dev', '-node=srv']
const client = () => ['agent', '-bind=127.0.15.1', `-data-dir=${folder}/client`]

describe('a signal', () => {
  test.each<[Signal, string, () => string[], number, string]>([
    ['SIGINT', 'lets a client leave', client, 0, 'leave'],
    ['SIGTERM', 'lets a client leave', client, 0, 'leave'],
    ['SIGINT', 'stops a server that stays a member', () => server, 1, 'stop'],
    ['SIGTERM', 'stops a server that stays a member', () => server, 1, 'stop'],
  ])('%s %s', async (signal, _, argv, code, note) => {
    expect((await run(argv(), signal)).code).toBe(code)
    expect(notes).toEqual([note])
  })

  test('SIGUSR2 stops a client for a restart, although it would leave on the other signals', async () => {
    const stop: RunningAgent['stop'] = async (how) => void notes.push(how?.isRestart ? 'restart' : 'stop')
    const agent = {
      stop,
      leave: () => forever,
      reconfigure: () => forever,
      ended: forever,
      isLeaving: () => false,
    }
    const onSignal: CliEnvironment['onSignal'] = (name, handle) => {
      if (name === 'SIGUSR2') setImmediate(handle)
    }
    expect((await runWith(client(), { startAgent: async () => agent, onSignal })).code).toBe(1)
    expect(notes).toEqual(['restart'])
  })

  test('ends an agent that cannot leave, if it is the second', async () => {
    const leave = (): Promise<void> => {
      raise('SIGINT')
      return forever
    }
    expect((await run(client(), 'SIGINT', { leave })).code).toBe(1)
  })

  test('waits for a leave that is already in progress, as service managers start it', async () => {
    expect((await run(server, 'SIGTERM', { isLeaving: () => true })).code).toBe(0)
    expect(notes).toEqual(['leave'])
  })

  test('stops a server that may not leave, because the others need it', async () => {
    const refusal = failure('agent.needed')
    const leaving = [...server, `-config-file=${folder}/leaving.json`]
    writeFileSync(join(folder, 'leaving.json'), '{"leave_on_terminate": true}')
    const { code, stdout } = await run(leaving, 'SIGTERM', { leave: () => Promise.reject(refusal) })
    expect({ code, notes }).toEqual({ code: 1, notes: ['stop'] })
    expect(stdout).toContain(
      'stopping without leaving: without this server, the others could not tolerate a failure',
    )
  })

  test('ends an agent that is still starting', async () => {
    const startAgent = (): Promise<never> => {
      raise('SIGTERM')
      return forever
    }
    expect((await runWith(server, { startAgent, nextStop })).code).toBe(1)
  })
})

test('an agent that leaves through the API exits with code 0', async () => {
  expect((await run(server, undefined, { ended: Promise.resolve() })).code).toBe(0)
})

test('the output starts with the identity and addresses of the agent, then the log', async () => {
  const nodeId = 'adf4238a-882b-9ddc-4a9d-5b6758e4159e'
  const { stdout } = await run([...server, `-node-id=${nodeId}`, '-protocol=3'], undefined, {
    ended: Promise.resolve(),
  })
  const [banner = '', log = ''] = stdout.split('\n\n==> Log data will now stream in as it occurs:\n\n')
  expect(banner.split('\n').toSpliced(1, 1)).toEqual([
    '==> Starting Proconsul agent...',
    `           Node ID: ${nodeId}`,
    '         Node name: srv',
    '        Datacenter: dc1',
    '            Server: yes, a single one in memory; no data is saved',
    '      HTTP address: 127.0.0.1:8500 (only for this host, not encrypted)',
    '            Web UI: http://127.0.0.1:8500/ui/',
    '       DNS address: 127.0.0.1:8600 (.consul)',
    '    Gossip address: 127.0.0.1:8301 (not encrypted)',
    '       Server port: 8300 (only for this host, not encrypted)',
    '       WAN address: 127.0.0.1:8302 (not encrypted)',
  ])
  expect(log).toMatch(
    /^.{24} \[WARN\]  agent: these settings have no effect in this version: -protocol\n.{24} \[INFO\]  agent: Consul agent running! Ready after /,
  )
})

test('with -log-json every line has the keys of Consul, from the first', async () => {
  const { stdout } = await run([...server, '-log-json'], undefined, { ended: Promise.resolve() })
  const lines = stdout.split('\n').slice(0, -1)
  expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual([
    {
      '@level': 'info',
      '@timestamp': expect.any(String),
      '@message': expect.stringContaining('agent running'),
    },
  ])
})

test('log_sublevels gives single areas a level of their own', async () => {
  const startAgent: CliEnvironment['startAgent'] = async (_, log) => {
    for (const area of ['raft', 'gossip']) log.child({ area }).debug(`a detail of ${area}`)
    const never = (): Promise<never> => forever
    return { leave: never, stop: never, reconfigure: never, isLeaving: () => true, ended: Promise.resolve() }
  }
  const levels = 'log_level = "info" log_sublevels { raft = "debug" }'
  const { stdout } = await runWith([...server, '-hcl', levels], { startAgent })
  expect(stdout).toContain('a detail of raft')
  expect(stdout).not.toContain('a detail of gossip')
})

test('the pid file is there while the agent runs', async () => {
  const file = join(folder, 'pid')
  let seen = ''
  const startAgent: CliEnvironment['startAgent'] = async () => {
    const never = (): Promise<never> => forever
    const running = { leave: never, stop: never, reconfigure: never, isLeaving: () => true }
    return Object.defineProperty(running as unknown as RunningAgent, 'ended', {
      async get() {
        seen = readFileSync(file, 'utf8')
      },
    })
  }
  await runWith([...server, `-pid-file=${file}`], { startAgent })
  expect(seen).toBe(String(process.pid))
  expect(existsSync(file)).toBe(false)
})

test('a second agent that cannot start leaves the pid file of the first alone', async () => {
  const file = join(folder, 'pid-of-another')
  writeFileSync(file, '1')
  const startAgent = () => Promise.reject(failure('agent.cannot-start', { reason: 'the port is in use' }))
  await runWith([...server, `-pid-file=${file}`], { startAgent })
  expect(readFileSync(file, 'utf8')).toBe('1')
})

test('an agent that cannot write its pid file stops with an error', async () => {
  const { code, stderr } = await run([...server, `-pid-file=${folder}/no/pid`], undefined)
  expect({ code, notes }).toEqual({ code: 1, notes: ['stop'] })
  expect(stderr).toMatch(/^==> Could not write pid_file: ENOENT/)
})

describe('an agent that cannot start prints the reason, with exit code 1', () => {
  test('all problems of the configuration together', async () => {
    expect(await runWith(['agent', '-bind=127.0.0.1', '-servr'])).toEqual({
      code: 1,
      stdout: '',
      stderr:
        '==> flag provided but not defined: -servr; did you mean -server?\n' +
        '==> data_dir cannot be empty; set a directory with -data-dir, or use -dev to keep all data in memory\n' +
        'The agent was not started. For all flags, run: proconsul agent -help\n',
    })
  })

  test('a failure of the agent itself', async () => {
    const startAgent = () => Promise.reject(failure('agent.cannot-start', { reason: 'the disk is full' }))
    expect(await runWith(server, { startAgent })).toMatchObject({ code: 1, stderr: '==> the disk is full\n' })
  })

  test('a file in its data directory that belongs to another user', async () => {
    const startAgent = () => readdir(join(folder, 'not-there')).then(() => forever)
    const { code, stderr } = await runWith(server, { startAgent })
    expect(code).toBe(1)
    expect(stderr).toMatch(/^==> the agent cannot access one of its files: ENOENT: .*not-there'\n$/)
  })
})
