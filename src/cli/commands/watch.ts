import type { FlagValues } from '../../config/flags.ts'
import { readSubject, type Subject } from '../../config/watches.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { exactText, parseExact } from '../../formats/exact-json.ts'
import { createFollow } from '../../follow/follow.ts'
import type { ApiReply, ApiRequest } from '../../ports/request.ts'
import { followWatch } from '../../watch/follow.ts'
import type { WatchUpdate } from '../../watch/plan.ts'
import type { WatchQuery } from '../../watch/subject.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { passSignals, programFor, type RunningProgram } from '../program.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'
import { namespaceVariables } from '../namespaces.ts'

const subjectFlags = {
  type: {
    kind: 'text',
    value: 'TYPE',
    help: 'What to watch: key, keyprefix, services, nodes, service, checks, event, connect_roots, connect_leaf or agent_service',
  },
  key: { kind: 'text', value: 'KEY', help: 'Key to watch, for type key' },
  prefix: { kind: 'text', value: 'PREFIX', help: 'Prefix to watch, for type keyprefix' },
  service: {
    kind: 'text',
    value: 'NAME',
    help: 'Service to watch, for types service and connect_leaf; optional for checks',
  },
  'service-id': { kind: 'text', value: 'ID', help: 'Service of this agent to watch, for type agent_service' },
  tag: {
    kind: 'list',
    value: 'TAG',
    help: 'Only instances with this tag, for type service; can be repeated',
  },
  passingonly: { kind: 'text', value: 'true|false', help: 'Only healthy instances, for type service' },
  state: { kind: 'text', value: 'STATE', help: 'Only checks in this state, for type checks' },
  name: { kind: 'text', value: 'NAME', help: 'Only events with this name, for type event' },
  filter: {
    kind: 'text',
    value: 'EXPRESSION',
    help: 'Only results that match this filter, for types services, nodes, service and checks',
  },
} as const

export const watch = agentCommand({
  purpose: 'Runs a program whenever data changes. Without a program, prints the data once.',
  usage: '-type=TYPE [flags] [PROGRAM [ARGUMENTS]]',
  examples: [
    ['Print the healthy instances of a service', '-type=service -service=web -passingonly=true'],
    ['Run a script whenever a key changes', '-type=key -key=config/web ./render.sh'],
  ],
  flags: {
    ...subjectFlags,
    shell: {
      kind: 'boolean',
      help: 'Run the program in a shell: $SHELL or /bin/sh, on Windows cmd.exe (default true)',
    },
    ...clusterFlags,
  },
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api, cli }) {
    // The API client adds the datacenter and staleness to every request.
    const query = { subject: subjectFrom(flags), datacenter: undefined, stale: false }
    await expectAgent(api)
    const handlers = new Handlers(cli, args, flags.shell ?? true)
    return handlers.follow(query, api)
  },
})

/**
 * A wrong address or an unknown token fails at once. A token needs no permission for the agent itself. Anonymous requests do, because a
 * watch whose token was forgotten would give its program empty lists.
 */
async function expectAgent(api: AgentApi): Promise<void> {
  const options = api.token === undefined ? {} : { accept: 403 }
  const { status, body, json } = await api.send('GET /v1/agent/self', options)
  if (status === 200) json()
  // Consul sends no error codes.
  else if (!body.includes('Permission denied'))
    throw new CliError(
      `Error querying Consul agent: Unexpected response code: 403 (${body.toString().trim()})`,
    )
}

function subjectFrom(flags: FlagValues<typeof subjectFlags>): Subject {
  const { type, key, prefix, service, tag, passingonly, state, name, filter } = flags
  if (passingonly !== undefined && !/^(1|0|t|f|true|false)$/i.test(passingonly)) {
    throw new CliError(`-passingonly=${passingonly}: expected true or false`)
  }
  const watchFields = {
    type,
    key,
    prefix,
    service,
    tag,
    state,
    name,
    filter,
    service_id: flags['service-id'],
  }
  const given = Object.entries(watchFields).filter(([, value]) => value !== undefined)
  const passing = passingonly !== undefined && { passingonly: /^(1|t|true)$/i.test(passingonly) }
  try {
    return readSubject({ ...Object.fromEntries(given), ...passing })
  } catch (error) {
    throw new CliError((error as Error).message)
  }
}

/** Prints the first result, or runs a program with each result. */
class Handlers {
  readonly #cli: CliEnvironment
  readonly #words: readonly string[]
  readonly #shell: boolean
  readonly #cancellation = new Cancellation()
  #running: RunningProgram | undefined
  #exitCode = 0

  constructor(cli: CliEnvironment, words: readonly string[], shell: boolean) {
    this.#cli = cli
    this.#words = words
    this.#shell = shell
  }

  /** Resolves with the exit code. */
  async follow(query: WatchQuery, api: AgentApi): Promise<number> {
    const stop = (): void => this.#cancellation.cancel()
    passSignals(this.#cli, () => this.#running, stop)
    await followWatch(query, {
      follow: createFollow({ handler: (request) => ask(api, request, this.#cancellation.signal) }),
      cancellation: this.#cancellation,
      report: (update) => (this.#words.length === 0 ? this.#print(update) : this.#run(update, api)),
      failed: ({ message }, retryMs) =>
        this.#cli.printError(`${message}; retrying in ${Math.round(retryMs / 1_000)} s`),
    })
    return this.#exitCode
  }

  async #print({ payload }: WatchUpdate): Promise<void> {
    this.#cli.print(`${exactText(parseExact(payload), 4)}\n`)
    this.#cancellation.cancel()
  }

  async #run({ index, payload }: WatchUpdate, api: AgentApi): Promise<void> {
    const program = programFor(this.#words, { shell: this.#shell, environment: this.#cli.environment })
    const environment = { ...namespaceVariables(api, this.#cli), CONSUL_INDEX: index }
    this.#running = this.#cli.startProgram({ ...program, environment, input: `${payload}\n` })
    const fault = await this.#running.ended
    this.#running = undefined
    if (fault === undefined || this.#cancellation.cancelled) return
    this.#cli.printError(`Error executing handler: ${fault}`)
    this.#exitCode = 1
    this.#cancellation.cancel()
  }
}

async function ask(api: AgentApi, { path, query: text }: ApiRequest, signal: AbortSignal): Promise<ApiReply> {
  const parameters = new URLSearchParams(text)
  const query = Object.fromEntries([...parameters.keys()].map((name) => [name, parameters.getAll(name)]))
  const { status, headers, body } = await api.sendTo({ method: 'GET', path, query, accept: 404, signal })
  const positions = ['X-Consul-Index', 'X-Consul-Contenthash'].flatMap((name): [string, string][] => {
    const value = headers[name.toLowerCase()]
    return typeof value === 'string' ? [[name, value]] : []
  })
  return { status, headers: Object.fromEntries(positions), body }
}
