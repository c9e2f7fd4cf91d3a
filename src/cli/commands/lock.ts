import { posix } from 'node:path'
import { leaseTerms, type LeaseTerms } from '../../../sdk/src/locks/lease.ts'
import { timerMsMax } from '../../base/clock.ts'
import { formatDurationMs } from '../../base/duration.ts'
import { clusterFlags, observing, type AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import type { Contest } from '../lock/contest.ts'
import { untilLost } from '../lock/guard.ts'
import { HeldSession } from '../lock/held-session.ts'
import { LockKeys } from '../lock/lock-keys.ts'
import { Mutex } from '../lock/mutex.ts'
import { aborted, pause } from '../lock/pause.ts'
import { Semaphore } from '../lock/semaphore.ts'
import { passSignals, programFor, type Program, type RunningProgram } from '../program.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'
import { namespaceVariables } from '../namespaces.ts'

const defaultTtlMs = 15_000
/** How long the child may take to exit before it is killed. At most the TTL, because the session expires after twice the TTL. */
const graceMsMax = 5_000
const killMsMax = 1_000
/** No event reports the exit of a process that is not our child. */
const pollMs = 50

export const lock = agentCommand({
  purpose: 'Runs a program while holding a lock, and terminates it if the lock is lost.',
  usage: '[flags] PREFIX PROGRAM [ARGUMENTS]',
  exitCodes: {
    1: 'The command failed, was cancelled, or lost the lock',
    2: 'With -child-exit-code: the program failed',
  },
  examples: [
    ['Run a job on only one host at a time', 'jobs/backup ./backup.sh'],
    ['Allow three hosts at a time', '-n=3 jobs/import ./import.sh'],
    ['Give up after 10 seconds', '-timeout=10s jobs/backup ./backup.sh'],
  ],
  flags: {
    n: { kind: 'number', value: 'COUNT', help: 'Maximum number of lock holders (default 1)' },
    name: {
      kind: 'text',
      value: 'NAME',
      help: 'Name of the session (default: describes the program and the prefix)',
    },
    timeout: { kind: 'duration', value: 'TIME', help: 'How long to wait for the lock (default 0: no limit)' },
    try: { kind: 'duration', value: 'TIME', key: 'timeout', help: 'Legacy alias for -timeout' },
    'monitor-retry': {
      kind: 'number',
      value: 'COUNT',
      help: 'How many requests in a row may fail, a second apart, before the lock counts as lost (default 3)',
    },
    'child-exit-code': { kind: 'boolean', help: 'Exit with 2 if the program fails' },
    'pass-stdin': { kind: 'boolean', help: 'Pass standard input to the program' },
    shell: {
      kind: 'boolean',
      help: 'Run the program in a shell: $SHELL or /bin/sh, on Windows cmd.exe (default true)',
    },
    verbose: { kind: 'boolean', help: 'Print each step' },
    'session-ttl': {
      kind: 'duration',
      value: 'TIME',
      help: 'TTL of the session; the program is terminated if no renewal succeeds for this time, or for less with a short lock delay (default 15s)',
    },
    'lock-delay': {
      kind: 'duration',
      value: 'TIME',
      help: 'How long the lock stays unavailable after its holder failed (default: the TTL and 5s, from 15s to 60s)',
    },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api, cli }) {
    const {
      n: limit = 1,
      timeout = 0,
      'monitor-retry': retries = 3,
      'session-ttl': ttlMs = defaultTtlMs,
    } = flags
    if (limit <= 0) throw new CliError('Lock holder limit must be positive')
    if (args.length < 2) throw new CliError('Key prefix and child command must be specified')
    if (timeout < 0) throw new CliError('Timeout must be positive')
    if (retries < 0) throw new CliError(`Number for 'monitor-retry' must be >= 0`)
    // This only shows that an agent answers. A token that may hold the lock needs no `agent:read`.
    const self = await api.send('GET /v1/agent/self', { accept: 403, ...observing })
    if (self.status === 200) self.json()
    const prefix = (args[0] ?? '').replace(/^\//, '')
    const words = args.slice(1)
    const graceMs = Math.min(graceMsMax, ttlMs)
    const terms = leaseTerms({ ttlMs, graceMs, lockDelayMs: flags['lock-delay'] })
    if (terms.lockDelayMs < terms.leaseMs + graceMs) {
      const needed = formatDurationMs(terms.leaseMs + graceMs)
      cli.printError(
        `Warning: with a -lock-delay below ${needed}, two programs may run concurrently if this agent fails`,
      )
    }
    const holding = new LockRunner({
      api,
      cli,
      contest: contestFor(api, prefix, limit),
      name: flags.name || `Consul lock for '${words.join(' ')}' at '${prefix}'`,
      program: programOf(words, flags, cli),
      terms,
      graceMs,
      timeoutMs: timeout,
      retries,
      verbose: flags.verbose ?? false,
    })
    const failed = await holding.run()
    return failed && flags['child-exit-code'] ? 2 : 0
  },
})

function contestFor(api: AgentApi, prefix: string, limit: number): Contest {
  const keys = new LockKeys(api)
  if (limit > 1 && prefix === '') throw new CliError('Lock setup failed: missing prefix')
  // Both use the same key, so that mixing them up causes an error.
  return limit === 1 ? new Mutex(keys, posix.join(prefix, '.lock')) : new Semaphore(keys, prefix, limit)
}

function programOf(
  words: readonly string[],
  {
    shell = true,
    'pass-stdin': withInput = false,
  }: { readonly shell?: boolean; readonly 'pass-stdin'?: boolean },
  { environment }: CliEnvironment,
): Omit<Program, 'environment'> {
  return { ...programFor(words, { shell, environment }), withInput }
}

interface Plan {
  readonly api: AgentApi
  readonly cli: CliEnvironment
  readonly contest: Contest
  readonly name: string
  readonly program: Omit<Program, 'environment'>
  readonly terms: LeaseTerms
  readonly graceMs: number
  readonly timeoutMs: number
  readonly retries: number
  readonly verbose: boolean
}

/** Runs one program under one lock. */
class LockRunner {
  readonly #plan: Plan
  readonly #stop = new AbortController()
  #program: RunningProgram | undefined

  constructor(plan: Plan) {
    this.#plan = plan
  }

  /** Resolves with whether the child failed. Throws a `CliError` if it did not run, or was terminated early. */
  async run(): Promise<boolean> {
    const { api, contest, name, terms } = this.#plan
    const stop = (passed?: NodeJS.Signals): void => this.#stop.abort(passed)
    passSignals(this.#plan.cli, () => this.#program, stop)
    this.#report(contest.title)
    const session = await HeldSession.create(api, { name, behavior: contest.behavior, ...terms })
    try {
      this.#report('Attempting lock acquisition')
      await this.#acquire(session)
      const outcome = await this.#runProgram(session)
      if (outcome === 'lost') throw new CliError('Lock lost: the program was ended early')
      await contest.release(session.id)
      this.#report((await contest.cleanUp()) ? 'Cleanup succeeded' : 'Cleanup aborted, lock in use')
      // On a terminal, Ctrl-C may end the program before we hear of it.
      if (this.#stop.signal.aborted)
        throw new CliError('Shutdown triggered: the program may not have finished')
      return outcome === 'failed'
    } finally {
      // If the request fails, the session expires after its TTL.
      await session.end().catch(() => {})
    }
  }

  async #acquire(session: HeldSession): Promise<void> {
    const { contest, timeoutMs } = this.#plan
    const signal = AbortSignal.any([this.#stop.signal, session.lost])
    const limits = timeoutMs > 0 ? [AbortSignal.timeout(Math.min(Math.ceil(timeoutMs), timerMsMax))] : []
    const waiting = AbortSignal.any([signal, ...limits])
    const isHeld = await contest.acquire(session.id, signal, waiting).catch((error: unknown) => {
      if (waiting.aborted) return false
      throw error
    })
    if (session.lost.aborted) throw new CliError('Lock acquisition failed: the session could not be renewed')
    if (!isHeld) throw new CliError('Shutdown triggered or timeout during lock acquisition')
  }

  async #runProgram(session: HeldSession): Promise<'done' | 'failed' | 'stopped' | 'lost'> {
    const { api, contest, cli, program, retries, graceMs } = this.#plan
    const observed = await contest.look({})
    if (!contest.isHeld(observed, session.id)) return 'lost'
    if (this.#stop.signal.aborted) return 'stopped'
    const token = contest.fencingTokenIn(observed)
    const environment = {
      ...namespaceVariables(api, cli),
      CONSUL_LOCK_HELD: 'true',
      ...(token !== undefined && { PROCONSUL_FENCING_TOKEN: String(token) }),
    }
    this.#report('Starting handler')
    const running = cli.startProgram({ ...program, environment, diesWithUs: true })
    this.#program = running
    const done = new AbortController()
    const outcome = await Promise.race([
      running.ended.then((fault) => this.#judge(fault)),
      untilLost({ contest, session, retries }, observed, done.signal).then(() => 'lost' as const),
      aborted(this.#stop.signal).then(() => 'stopped' as const),
    ])
    done.abort()
    if (outcome === 'lost' || outcome === 'stopped') {
      this.#report(outcome === 'lost' ? 'Lock lost, killing child' : 'Shutdown triggered, killing child')
      await this.#end(running, graceMs)
    } else if (running.wasKilled() && running.isRunning()) {
      // Only a shell in front of the program may have died.
      if (running.wasKilled('SIGHUP'))
        cli.printError(
          "SIGHUP ended the shell, so its program is stopped too; to allow reloads, start the program with 'exec', or use -shell=false",
        )
      await this.#end(running, graceMs)
    }
    running.release()
    return outcome
  }

  #judge(fault: string | undefined): 'done' | 'failed' {
    if (fault !== undefined) this.#plan.cli.printError(`Error running handler: ${fault}`)
    this.#report('Child terminated, releasing lock')
    return fault === undefined ? 'done' : 'failed'
  }

  async #end(running: RunningProgram, graceMs: number): Promise<void> {
    this.#report(`Terminating child pid ${running.pid}`)
    // Many programs take a second signal as a demand to skip their cleanup.
    if (this.#stop.signal.reason !== 'SIGTERM') running.signal('SIGTERM')
    const grace = AbortSignal.timeout(Math.ceil(graceMs))
    while (!grace.aborted && running.isRunning()) {
      running.terminateOrphans()
      await pause(pollMs, grace)
    }
    const killing = AbortSignal.timeout(killMsMax)
    running.signal('SIGKILL')
    while (!killing.aborted && running.isRunning()) {
      await pause(pollMs, killing)
      running.signal('SIGKILL')
    }
    if (running.isRunning())
      this.#plan.cli.printError(
        'Warning: a process of the program could not be killed; it may belong to another user',
      )
    await running.ended
    this.#report('Child terminated')
  }

  #report(step: string): void {
    if (this.#plan.verbose) this.#plan.cli.print(`${step}\n`)
  }
}
