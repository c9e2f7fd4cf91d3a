import { printable } from '../../../base/syntax/printable.ts'
import type { FlagValues } from '../../../config/flags.ts'
import type { Finding, Question, Request } from '../../../features/mesh/explain/facts.ts'
import { gather } from '../../../features/mesh/explain/gather.ts'
import { explain as explainFacts, type Explanation } from '../../../features/mesh/explain/verdict.ts'
import type { ApiHandler } from '../../../ports/request.ts'
import { clusterFlags, tokenOf, type reachFlags } from '../../agent-api.ts'
import { columns } from '../../columns.ts'
import { agentCommand, type Command } from '../../command.ts'
import { Refusal } from '../../refusal.ts'

const ownFlags = {
  method: { kind: 'text', value: 'METHOD', help: 'Ask about an HTTP request with this method (default GET)' },
  path: {
    kind: 'text',
    value: 'PATH',
    help: 'Ask about an HTTP request for this path and query (default /)',
  },
  header: {
    kind: 'list',
    value: 'NAME:VALUE',
    help: 'Ask about an HTTP request with this header; repeat for more',
  },
  format: { kind: 'text', value: 'FORMAT', help: 'pretty (default) or json' },
  stale: clusterFlags.stale,
} as const

const exitCodes = { yes: 0, no: 1, partly: 1, unknown: 2 } as const
/** Longer than an agent waits for a leader. */
const answerWithinMs = 20_000

const command = agentCommand({
  purpose:
    'Tells whether one service can reach another through the mesh, and if not, why. The exit code is 0 if it can, 1 if all or some calls fail, and 2 if that is unknown or after an error.',
  usage: '[flags] SOURCE DESTINATION',
  examples: [
    ['Why does web not reach db?', 'web db'],
    ['Ask about one HTTP request', '-method=PUT -path=/cart web shop'],
  ],
  flags: ownFlags,
  trouble: 'Error explaining the connection',
  async run({ flags, args, api, world }) {
    const question = questionOf(args, flags)
    const { format = 'pretty' } = flags
    if (format !== 'pretty' && format !== 'json')
      throw new Refusal(`-format=${format}: expected pretty or json`)
    // Without an agent, one error says more than a list of unknowns.
    await api.send('GET', '/v1/agent/services', { accept: 403, signal: AbortSignal.timeout(answerWithinMs) })
    const hasToken = Boolean(tokenOf(flags as FlagValues<typeof reachFlags>, world.environment))
    const explanation = explainFacts(
      await gather(impatient(api.handler), question, { hasToken, nowMs: Date.now() }),
    )
    world.print((format === 'json' ? asJson : asText)(question, explanation))
    return exitCodes[explanation.verdict]
  },
})

/** The exit code 1 means "no", so no error may have it. */
export const explain: Command = {
  ...command,
  run: (argv, world) =>
    command.run(argv, world).catch((error: unknown) => {
      throw error instanceof Refusal ? new Refusal(error.message, exitCodes.unknown, error.errorCode) : error
    }),
}

function impatient(handler: ApiHandler): ApiHandler {
  return (request) => {
    const timer = setTimeout(() => request.cancellation.cancel(), answerWithinMs)
    return handler(request).finally(() => clearTimeout(timer))
  }
}

function questionOf(args: readonly string[], flags: FlagValues<typeof ownFlags>): Question {
  const [source, destination] = args
  if (args.length !== 2 || !source || !destination)
    throw new Refusal("Error: give the flags and then two services, such as 'connect explain web db'")
  if (args.includes('*'))
    throw new Refusal("Error: * is no service; 'intention match' lists the intentions of one")
  const isRequest = flags.method !== undefined || flags.path !== undefined || flags.header !== undefined
  return { source, destination, request: isRequest ? requestOf(flags) : undefined }
}

function requestOf({ method = 'GET', path = '/', header = [] }: FlagValues<typeof ownFlags>): Request {
  if (!/^[A-Za-z-]+$/.test(method)) throw new Refusal(`-method=${method}: expected a method such as GET`)
  if (!path.startsWith('/')) throw new Refusal(`-path=${path}: expected a path that begins with /`)
  const headers = new Map<string, string>()
  for (const line of header) {
    const [, given, value = ''] = /^(:?[^:\s]+):(.*)$/.exec(line) ?? []
    if (!given) throw new Refusal(`-header=${line}: expected NAME:VALUE`)
    const name = given.toLowerCase()
    headers.set(name, headers.has(name) ? `${headers.get(name)},${value.trim()}` : value.trim())
  }
  const [plain = '', ...query] = path.split('?')
  return {
    method: method.toUpperCase(),
    path: plain,
    query: query.join('?'),
    headers: Object.fromEntries(headers),
  }
}

function asText({ source, destination }: Question, { verdict, findings }: Explanation): string {
  const isComplete = findings.every(({ status }) => status !== 'unchecked')
  const headline = {
    yes: `Yes: ${source} can reach ${destination}${isComplete ? '' : ', as far as this agent knows'}.`,
    partly: `Partly: some calls from ${source} to ${destination} fail.`,
    no: `No: ${source} cannot reach ${destination}.`,
    unknown: `Unknown: whether ${source} can reach ${destination}.`,
  }[verdict]
  const rows = condensed(findings).flatMap(({ status, topic, message, remedy }) => [
    [`  ${status === 'ok' || status === 'unchecked' ? status : status.toUpperCase()}`, topic, message],
    ...(remedy ? [['', '', `-> ${remedy}`]] : []),
  ])
  return `${printable(headline)}\n${columns(rows)}`
}

/** Certificates that are fine share one line. */
function condensed(findings: readonly Finding[]): Finding[] {
  const fine = findings.filter(({ topic, status }) => topic === 'certificates' && status === 'ok')
  const message = fine.map((each) => each.message).join('; ')
  return findings.flatMap((each) =>
    each === fine[0] ? { ...each, message } : fine.includes(each) ? [] : each,
  )
}

function asJson({ source, destination }: Question, { verdict, findings }: Explanation): string {
  const Findings = findings.map(({ topic, status, message, remedy = '' }) => ({
    Topic: topic,
    Status: status,
    Message: message,
    Remedy: remedy,
  }))
  return `${JSON.stringify({ Source: source, Destination: destination, Verdict: verdict, Findings }, undefined, 2)}\n`
}
