import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { HeldSession } from '../lock/held-session.ts'
import { LockKeys, type LockKey } from '../lock/lock-keys.ts'
import { aborted, pause } from '../lock/pause.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'
import { expectDefaultNamespace } from '../namespaces.ts'

const ttlMs = 15_000
const defaultQuietMs = 2_000
/** Agents may read from a server that lags a little behind. */
const defaultReplicationMs = 200

export const exec = agentCommand({
  purpose:
    'Runs a command on all hosts, or on some. Their agents must allow it with disable_remote_exec = false.',
  usage: '[flags] COMMAND [ARGUMENTS] | -',
  exitCodes: { 2: 'The command failed or did not finish on some host' },
  examples: [
    ['Print the uptime of each host', 'uptime'],
    ['Run a command only on hosts with the service web', "-service='^web$' systemctl reload nginx"],
    ['Run a script from standard input', '- < update.sh'],
  ],
  flags: {
    node: { kind: 'text', value: 'REGEXP', help: 'Only agents whose node name matches' },
    service: { kind: 'text', value: 'REGEXP', help: 'Only agents with a matching service' },
    tag: { kind: 'text', value: 'REGEXP', help: 'Only if a tag of that service matches; needs -service' },
    prefix: { kind: 'text', value: 'PREFIX', help: 'Prefix of the keys that exec uses (default _rexec)' },
    shell: { kind: 'boolean', help: 'Run the command in a shell (default true)' },
    wait: { kind: 'duration', value: 'TIME', help: 'Stop after this time without output (default 2s)' },
    'wait-repl': {
      kind: 'duration',
      value: 'TIME',
      help: 'How long to wait for replication before notifying the agents (default 200ms)',
    },
    verbose: { kind: 'boolean', help: 'Print each step' },
    ...clusterFlags,
  },
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api, cli }) {
    if (args.length === 0) throw new CliError('Must specify a command to execute')
    if (flags.tag && !flags.service) throw new CliError('Cannot provide tag filter without service filter.')
    const { node, service, tag, prefix: Prefix = '_rexec', wait: quietMs = defaultQuietMs } = flags
    const report = (step: string): void => {
      if (flags.verbose) cli.print(`${step}\n`)
    }
    await expectDefaultNamespace(api, 'exec')
    const session = await openSession(api, flags.datacenter)
    try {
      report(`Created remote execution session: ${session.id}`)
      const folder = `${Prefix}/${session.id}/`
      const keys = new LockKeys(api)
      const task = { ...(await taskOf(args, flags.shell ?? true, cli)), Wait: quietMs * 1e6 }
      await keys.write(`${folder}job`, { acquire: session.id }, JSON.stringify(task))
      report('Uploaded remote execution spec')
      await pause(flags['wait-repl'] ?? defaultReplicationMs, session.lost)
      const { ID } = await api.call('PUT /v1/event/fire/{name}', {
        path: { name: '_rexec' },
        query: { node: node || undefined, service: service || undefined, tag: tag || undefined },
        body: JSON.stringify({ Prefix, Session: session.id }),
      })
      report(`Fired remote execution event: ${ID}`)
      return await new OutputCollector({
        keys,
        folder,
        quietMs,
        cli,
        verbose: flags.verbose ?? false,
      }).run()
    } finally {
      await session.end()
    }
  },
})

/** The session's keys are deleted when it ends. In another datacenter it needs a node that exists there. */
async function openSession(api: AgentApi, datacenter: string | undefined): Promise<HeldSession> {
  const { Config } = await api.call('GET /v1/agent/self')
  const { Datacenter: here, NodeName } = Config
  const wish = {
    name: `Remote Exec via ${NodeName}@${here}`,
    ttlMs,
    behavior: 'delete',
    lockDelayMs: 0,
    leaseMs: ttlMs,
  } as const
  if (!datacenter || datacenter === here) return HeldSession.create(api, wish)
  const servers = await api.call('GET /v1/health/service/{service}', {
    path: { service: 'consul' },
    query: { passing: true },
  })
  const [server] = servers
  if (!server) throw new CliError(`Failed to create session: no healthy server in ${datacenter}`)
  return HeldSession.create(api, { ...wish, node: server.Node.Node })
}

async function taskOf(words: readonly string[], shell: boolean, cli: CliEnvironment): Promise<object> {
  if (words.length === 1 && words[0] === '-') return { Script: (await cli.readInput()).toString('base64') }
  return shell ? { Command: words.join(' ') } : { Args: words }
}

interface CollectorParts {
  readonly keys: LockKeys
  readonly folder: string
  readonly quietMs: number
  readonly cli: CliEnvironment
  readonly verbose: boolean
}

/** Prints the output of the agents until there is none for `quietMs`. */
class OutputCollector {
  readonly #parts: CollectorParts
  readonly #seen = new Set<string>()
  #acknowledged = 0
  #completed = 0
  #failed = 0

  constructor(parts: CollectorParts) {
    this.#parts = parts
  }

  /** Resolves with 2 if a command failed or did not finish. */
  async run(): Promise<number> {
    const { keys, folder, quietMs, cli, verbose } = this.#parts
    const beganMs = performance.now()
    const stopped = new AbortController()
    void cli.nextStop().then(() => stopped.abort())
    let index: number | undefined
    let newsMs = beganMs
    for (;;) {
      const shutdownTimeoutMs = quietMs * (this.#acknowledged > this.#completed ? 2 : 1)
      const leftMs = Math.max(0, Math.ceil(newsMs + shutdownTimeoutMs - performance.now()))
      const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(leftMs)])
      const look = keys.read(folder, { index, recurse: true, signal })
      const observed = await Promise.race([look, aborted(signal)]).catch((error: unknown) => {
        if (!signal.aborted) throw error
      })
      if (stopped.signal.aborted) return 1
      if (!observed) break
      index = observed.index
      if (this.#report(observed.keys)) newsMs = performance.now()
    }
    const [completed, acknowledged] = [this.#completed, this.#acknowledged]
    cli.print(`${completed} / ${acknowledged} node(s) completed / acknowledged\n`)
    if (acknowledged === 0)
      cli.printError('No agent responded. Agents refuse commands unless disable_remote_exec = false')
    if (verbose) cli.print(`Completed in ${((performance.now() - beganMs) / 1_000).toFixed(2)} seconds\n`)
    return this.#failed > 0 || completed < acknowledged ? 2 : 0
  }

  /** True if there was new output. */
  #report(found: readonly LockKey[]): boolean {
    const news = found.filter(({ Key }) => !this.#seen.has(Key))
    for (const { Key, Value } of news.toSorted((a, b) => a.ModifyIndex - b.ModifyIndex)) {
      this.#seen.add(Key)
      const [node = '', kind] = Key.slice(this.#parts.folder.length).split('/')
      if (kind !== undefined) this.#reportOne(node, kind, Buffer.from(Value ?? '', 'base64').toString())
    }
    return news.length > 0
  }

  #reportOne(node: string, kind: string, text: string): void {
    const { cli, verbose } = this.#parts
    if (kind === 'ack') {
      this.#acknowledged += 1
      if (verbose) cli.print(`==> ${node}: acknowledged\n`)
    } else if (kind === 'exit') {
      this.#completed += 1
      if (text !== '0') this.#failed += 1
      cli.print(`==> ${node}: finished with exit code ${text}\n`)
    } else if (text !== '') {
      const lines = text.split('\n').map((line) => `    ${node}: ${line}`)
      cli.print(`${lines.join('\n').trimEnd()}\n`)
    } else if (verbose) cli.print(`==> ${node}: heartbeat received\n`)
  }
}
