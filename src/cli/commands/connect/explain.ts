import type { Explanation } from '../../../../sdk/src/gen/api.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { printable } from '../../../formats/printable.ts'
import type { Question } from '../../../features/mesh/explain/facts.ts'
import { gather } from '../../../features/mesh/explain/gather.ts'
import { explanationJson } from '../../../features/mesh/explain/json.ts'
import { questionOf, type ExplainArguments } from '../../../features/mesh/explain/question.ts'
import { explain as explainFacts } from '../../../features/mesh/explain/verdict.ts'
import { systemTimers } from '../../../follow/follow.ts'
import type { AgentApi } from '../../agent-api.ts'
import { columns } from '../../columns.ts'
import { agentCommand, type Command } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { expectDefaultNamespace } from '../../namespaces.ts'

const ownFlags = {
  method: { kind: 'text', value: 'METHOD', help: 'Explain an HTTP request with this method (default GET)' },
  path: {
    kind: 'text',
    value: 'PATH',
    help: 'Explain an HTTP request for this path and query (default /)',
  },
  header: {
    kind: 'list',
    value: 'NAME:VALUE',
    help: 'Explain an HTTP request with this header; can be repeated',
  },
  format: { kind: 'text', value: 'FORMAT', help: 'pretty (default) or json' },
} as const

type Finding = Explanation['Findings'][number]

const exitCodes = { yes: 0, no: 1, partly: 1, unknown: 2 } as const
/** Longer than an agent needs to check the token and to explain. */
const answerWithinMs = 30_000

const command = agentCommand({
  purpose: 'Reports whether one service can reach another through the mesh, and if not, why.',
  usage: '[flags] SOURCE DESTINATION',
  exitCodes: { 0: 'It can', 1: 'All or some calls fail', 2: 'The answer is unknown, or the command failed' },
  examples: [
    ['Find out why web cannot reach db', 'web db'],
    ['Explain a specific HTTP request', '-method=PUT -path=/cart web shop'],
  ],
  flags: ownFlags,
  errorPrefix: 'Error explaining the connection',
  async run({ flags, args, api, cli }) {
    const [source, destination] = args
    if (args.length !== 2 || !source || !destination)
      throw new CliError("Error: give the flags and then two services, such as 'connect explain web db'")
    await expectDefaultNamespace(api, 'the service mesh')
    const { format = 'pretty', method, path, header } = flags
    const parameters = { source, destination, method, path, header }
    const question = checked(parameters)
    if (format !== 'pretty' && format !== 'json')
      throw new CliError(`-format=${format}: expected pretty or json`)
    const explanation = (await askAgent(api, parameters)) ?? (await explainHere(api, question))
    cli.print(format === 'json' ? `${JSON.stringify(explanation, undefined, 2)}\n` : asText(explanation))
    return exitCodes[explanation.Verdict]
  },
})

/** Exit code 1 means "no", so errors must use another code. */
export const explain: Command = {
  ...command,
  run: (argv, cli) =>
    command.run(argv, cli).catch((error: unknown) => {
      throw error instanceof CliError
        ? new CliError(error.message, exitCodes.unknown, error.errorCode)
        : error
    }),
}

function checked(parameters: ExplainArguments): Question {
  try {
    return questionOf(parameters, '-')
  } catch (error) {
    throw new CliError((error as Error).message)
  }
}

/** Undefined if the agent lacks the endpoint, as Consul's does. */
async function askAgent(api: AgentApi, parameters: ExplainArguments): Promise<Explanation | undefined> {
  const { status, json } = await api.send('GET /v1/agent/connect/explain', {
    query: { ...parameters },
    accept: 404,
    signal: AbortSignal.timeout(answerWithinMs),
  })
  return status === 404 ? undefined : json()
}

async function explainHere(api: AgentApi, question: Question): Promise<Explanation> {
  const parts = {
    ask: api.handler,
    clock: systemTimers,
    cancellation: new Cancellation(),
    learnsOmissions: api.token !== undefined,
  }
  return explanationJson(question, explainFacts(await gather(parts, question, Date.now())))
}

function asText({ Source: source, Destination: destination, Verdict, Findings }: Explanation): string {
  const limit = Findings.some(({ Status }) => Status === 'unchecked') ? ', as far as this agent knows' : ''
  const headline = {
    yes: `Yes: ${source} can reach ${destination}${limit}.`,
    partly: `Partly: some calls from ${source} to ${destination} fail${limit}.`,
    no: `No: ${source} cannot reach ${destination}${limit}.`,
    unknown: `Unknown: whether ${source} can reach ${destination}.`,
  }[Verdict]
  const rows = condensed(Findings).flatMap(({ Status, Topic, Message, Remedy }) => [
    [
      `  ${Status === 'ok' || Status === 'unchecked' ? Status : Status.toUpperCase()}`,
      // This topic covers every kind of proxy. JSON keeps the name that programs know.
      Topic === 'envoy' ? 'proxy' : Topic,
      Message,
    ],
    ...(Remedy ? [['', '', `-> ${Remedy}`]] : []),
  ])
  return `${printable(headline)}\n${columns(rows)}`
}

/** Collapses the findings about valid certificates into one line. */
function condensed(findings: readonly Finding[]): Finding[] {
  const fine = findings.filter(({ Topic, Status }) => Topic === 'certificates' && Status === 'ok')
  const Message = fine.map((each) => each.Message).join('; ')
  return findings.flatMap((each) =>
    each === fine[0] ? { ...each, Message } : fine.includes(each) ? [] : each,
  )
}
