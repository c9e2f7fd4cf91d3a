import { readFileSync } from 'node:fs'
import type { IntentionInput } from '../../../../sdk/src/gen/api.ts'
import type { ApiResponse } from '../../../api/client/client.ts'
import { decodeText } from '../../../formats/text.ts'
import { queryName } from '../../../features/mesh/intentions/intention.ts'
import { decodeTrusted, dictionary, each, list, object, text } from '../../../records/decode.ts'
import { clusterFlags, type AgentApi } from '../../agent-api.ts'
import { agentCommand, type Call } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { printWarnings } from '../../warnings.ts'
import { splitPair } from '../services.ts'
import { placeOf, summaryOf } from './text.ts'

const createFlags = {
  allow: { kind: 'boolean', help: 'Allow the calls (the default)' },
  deny: { kind: 'boolean', help: 'Deny the calls' },
  replace: {
    kind: 'boolean',
    help: 'Replace the intention with the same source and destination, if there is one',
  },
  meta: { kind: 'list', value: 'KEY=VALUE', help: 'Metadata of the intention; can be repeated' },
  file: { kind: 'boolean', help: 'The arguments are JSON files with one intention each' },
  datacenter: clusterFlags.datacenter,
} as const

export const create = agentCommand({
  purpose: 'Allow or deny calls from one service to another.',
  usage: '[flags] SOURCE DESTINATION | -file FILE...',
  examples: [
    ['Let web call db', 'web db'],
    ['Deny all calls that no other intention allows', "-deny '*' '*'"],
  ],
  flags: createFlags,
  errorPrefix: 'Error creating intention',
  async run(call) {
    const { flags, args, api, cli } = call
    if (flags.allow && flags.deny) throw new CliError('Only one of -allow or -deny may be specified.')
    if (flags.file && args.length === 0) throw new CliError('Error: -file needs at least one file')
    const all = flags.file ? args.map(fromFile) : [fromArguments(call)]
    const action = (['allow', 'deny'] as const).find((name) => flags[name])
    const contrary = action && all.find(({ Action }) => Action !== action)
    if (contrary)
      throw new CliError(`Error: -${action} contradicts ${summaryOf(contrary)}; set Action in the file`)
    for (const wanted of all) {
      const replaced = flags.replace ? await replace(api, wanted) : undefined
      const response = replaced ?? (await api.send('POST /v1/connect/intentions', { body: wanted }))
      if (!replaced) cli.print(`Created: ${summaryOf(wanted)}\n`)
      printWarnings(cli, response)
    }
  },
})

function fromArguments({ flags, args }: Call<typeof createFlags>): IntentionInput {
  const [source = '', destination = ''] = args
  if (args.length !== 2) throw new CliError('Error: Must specify two arguments: source and destination')
  return {
    SourceName: serviceIn(source, 'source'),
    DestinationName: serviceIn(destination, 'destination'),
    Action: flags.deny ? 'deny' : 'allow',
    Meta: Object.fromEntries((flags.meta ?? []).map((pair) => splitPair('meta', pair))),
  }
}

function serviceIn(given: string, end: string): string {
  const [, name] = /^(?:default\/default\/(?=.)|(?:default\/)?(?!.*\/))(.*)$/s.exec(given) ?? []
  if (name !== undefined) return name
  throw new CliError(
    `Error: Invalid intention ${end} ${JSON.stringify(given)}: the only namespace and partition is "default"`,
  )
}

const readFile = object(
  {
    ...each(
      text,
      'ID',
      'SourceNS',
      'SourceName',
      'SourcePartition',
      'SourcePeer',
      'SourceType',
      'Action',
      'Description',
    ),
    ...each(text, 'DestinationNS', 'DestinationName', 'DestinationPartition'),
    Meta: (value, at) => dictionary(text)(value, at) ?? {},
    Permissions: list(() => ({})),
  },
  { unknown: 'ignored' },
)

function fromFile(path: string): IntentionInput {
  let wanted: ReturnType<typeof readFile>
  try {
    wanted = decodeTrusted(Buffer.from(decodeText(readFileSync(path))), readFile, path)
  } catch (error) {
    throw new CliError(`Error: ${(error as Error).message}`)
  }
  // The agent validates the action.
  if (!wanted.Permissions?.length) return wanted as IntentionInput
  throw new CliError(
    `Error: cannot create L7 intention from file ${JSON.stringify(path)} using this CLI; use 'config write' instead`,
  )
}

/** Undefined if there is no intention to replace. An existing intention keeps its ID. */
async function replace(api: AgentApi, wanted: IntentionInput): Promise<ApiResponse | undefined> {
  const names = [wanted.SourceName, wanted.DestinationName].map(queryName)
  const { status, json } = await api.sendTo({ ...placeOf('GET', names), accept: 404 })
  if (status === 404) return undefined
  const { ID } = json()
  return api.sendTo({ ...placeOf('PUT', ID ? [ID] : names), body: wanted })
}

export const remove = agentCommand({
  purpose: 'Delete an intention.',
  usage: '[flags] SOURCE DESTINATION | ID',
  examples: [['Delete the intention from web to db', 'web db']],
  flags: { datacenter: clusterFlags.datacenter },
  errorPrefix: 'Error deleting the intention',
  async run({ args, api, cli }) {
    await api.sendTo(placeOf('DELETE', args))
    cli.print('Intention deleted.\n')
  },
})
