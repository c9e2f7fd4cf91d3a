import type { BodyOf } from '../../../../sdk/src/transport/request.ts'
import { printable } from '../../../formats/printable.ts'
import type { FlagValues } from '../../../config/flags.ts'
import { entryLabel } from '../../../features/mesh/entries/entry.ts'
import { clusterFlags, type AgentApi, type Answer } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { printWarnings } from '../../warnings.ts'
import { readEntryFiles, type EntryFile, type EntryName } from './files.ts'

const commonFlags = {
  cas: { kind: 'boolean', help: 'Change one entry only if it still has the index of -modify-index' },
  'modify-index': {
    kind: 'number',
    value: 'INDEX',
    help: 'For -cas: the ModifyIndex of the entry, or 0 if it must not exist',
  },
  datacenter: clusterFlags.datacenter,
} as const

const labelOf = (entry: EntryName): string => printable(entryLabel(entry))

export const write = agentCommand({
  purpose: 'Creates or replaces config entries from files in HCL or JSON, atomically.',
  usage: '[flags] FILE|FOLDER|- ...',
  examples: [
    ['Write one entry', 'web.hcl'],
    ['Write all entries in a directory, in any order', 'mesh/'],
  ],
  flags: commonFlags,
  errorPrefix: 'Error writing config entry',
  async run({ flags, args, api, cli }) {
    if (args.length === 0) throw new CliError("Must provide a file, a directory, or '-' for standard input")
    const entries = await readEntryFiles(args, cli)
    const cas = casOf(flags, entries)
    const [only, second] = entries as readonly [EntryFile, ...EntryFile[]]
    const response = second
      ? await sendBatch(
          api,
          entries.map(({ json }) => ({ Set: json })),
        )
      : await api.send('PUT /v1/config', { query: { cas }, body: only.json })
    if (response.json() !== true)
      throw new CliError(`Config entry not updated: ${labelOf(only)}; ${casRemedy(cas)}`)
    for (const entry of entries) cli.print(`Config entry written: ${labelOf(entry)}\n`)
    printWarnings(cli, response)
  },
})

export const remove = agentCommand({
  purpose: 'Deletes config entries, atomically.',
  usage: '[flags] -kind=KIND -name=NAME | FILE|FOLDER ...',
  examples: [
    ['Delete one entry', '-kind=service-router -name=web'],
    ['Delete the entries that the files in a directory define', 'mesh/'],
  ],
  flags: {
    kind: { kind: 'text', value: 'KIND', help: 'The kind, such as service-defaults' },
    name: { kind: 'list', value: 'NAME', help: 'The name of an entry; can be repeated' },
    filename: {
      kind: 'list',
      value: 'FILE',
      help: 'A file or directory with entries, instead of -kind and -name; can be repeated',
    },
    ...commonFlags,
  },
  errorPrefix: 'Error deleting config entry',
  async run({ flags, args, api, cli }) {
    const { kind, name: names = [], filename = [] } = flags
    const places = [...filename, ...args]
    if (places.length > 0 && (kind || names.length > 0))
      throw new CliError("filename can't be used with kind or name")
    if (places.length === 0 && !kind) throw new CliError('Must specify the -kind parameter, or files')
    if (kind && (names.length === 0 || names.includes('')))
      throw new CliError('Must specify the -name parameter')
    const entries: readonly EntryName[] = kind
      ? names.map((name) => ({ kind, name }))
      : await readEntryFiles(places, cli)
    const cas = casOf(flags, entries)
    if (cas === 0) throw new CliError('Must specify a -modify-index greater than 0 with -cas')
    const [only, second] = entries as readonly [EntryName, ...EntryName[]]
    const response = second
      ? await sendBatch(
          api,
          entries.map((entry) => ({ Delete: { Kind: entry.kind, Name: entry.name } })),
        )
      : await api.send('DELETE /v1/config/{kind}/{name}', { path: only, query: { cas } })
    if (response.json() === false)
      throw new CliError(`Config entry not deleted: ${labelOf(only)}; ${casRemedy(cas)}`)
    for (const entry of entries) cli.print(`Config entry deleted: ${labelOf(entry)}\n`)
    printWarnings(cli, response)
  },
})

function casOf(flags: FlagValues<typeof commonFlags>, entries: readonly EntryName[]): number | undefined {
  if (!flags.cas && flags['modify-index']) throw new CliError('Cannot specify -modify-index without -cas')
  if (flags.cas && entries.length > 1)
    throw new CliError(`-cas applies to one entry, and there are ${entries.length}`)
  return flags.cas ? (flags['modify-index'] ?? 0) : undefined
}

function casRemedy(cas: number | undefined): string {
  return `${cas ? `its ModifyIndex is not ${cas}` : 'it exists'}; 'config read' shows the current one`
}

async function sendBatch(
  api: AgentApi,
  operations: BodyOf<'PUT /v1/config-batch'>,
): Promise<Answer<boolean>> {
  const response = await api.send('PUT /v1/config-batch', { body: operations, accept: 404 })
  if (response.status === 200) return response
  throw new CliError(
    'Nothing was changed: the agent runs Consul, which takes one entry at a time. ' +
      'Give one file, or choose an agent of Proconsul with -http-addr.',
  )
}
