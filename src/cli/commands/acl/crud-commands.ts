/** `read`, `list` and `delete`, which are the same for most kinds of records. */
import type { Flag } from '../../../config/flags.ts'
import { clusterFlags, type AgentApi } from '../../agent-api.ts'
import { agentCommand, type Command } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { wholeId, type IdKind } from './ids.ts'
import { expectNoArguments, recordCommand } from './record-command.ts'

export interface RecordKind<One> {
  /** Such as `policy`. It is capitalized at the start of the deletion message. */
  readonly noun: string
  readonly plural: string
  /** The API path for a single record; an ID or a name is appended. */
  readonly path: string
  readonly listPath: string
  /** Undefined for records without an ID. */
  readonly ids?: IdKind
  /** For records that have a name: the part of the path between `path` and the name. */
  readonly byName?: '/' | '/name/'
  /** Help text on the side effects of deleting a record. */
  readonly deletes: string
  text(one: One, withMeta: boolean): string
  listText(all: readonly One[], withMeta: boolean): string
}

interface RecordRef {
  readonly id?: string | undefined
  readonly name?: string | undefined
}

type WhichFlags = Readonly<Partial<Record<keyof RecordRef, Flag & { readonly kind: 'text' }>>>

function whichFlags({ noun, ids, byName }: RecordKind<never>): WhichFlags {
  return {
    ...(ids && {
      id: { kind: 'text', value: 'ID', help: `ID of the ${noun}, or a unique prefix` },
    }),
    ...(byName && { name: { kind: 'text', value: 'NAME', help: `Name of the ${noun}` } }),
  } as const
}

/** Returns the API path of the record that the flags identify. */
export async function pathOf(
  kind: RecordKind<never>,
  api: AgentApi,
  { id, name }: RecordRef,
): Promise<string> {
  const { path, ids, byName } = kind
  if (ids && id) return `${path}/${await wholeId(api, ids, id)}`
  if (byName && name) return `${path}${byName}${encodeURIComponent(name)}`
  const flags = Object.keys(whichFlags(kind)).map((flag) => `-${flag}`)
  throw new CliError(`Must specify the ${flags.join(' or ')} parameter`)
}

export function readCommand<One>(kind: RecordKind<One>): Command {
  return recordCommand({
    purpose: `Prints one ${kind.noun}.`,
    usage: usageOf(kind),
    examples: [example(kind)],
    flags: whichFlags(kind),
    errorPrefix: `Error reading ${kind.noun}`,
    find: async ({ flags, api }) => api.get<One>(await pathOf(kind, api, flags as RecordRef)),
    text: kind.text,
  })
}

export function listCommand<One>({ plural, listPath, listText }: RecordKind<One>): Command {
  return recordCommand({
    purpose: `Lists all ${plural}.`,
    usage: '[flags]',
    examples: [['For programs', '-format=json']],
    flags: {},
    errorPrefix: `Failed to retrieve the list of ${plural}`,
    find: ({ api }) => api.get<readonly One[]>(listPath),
    text: listText,
  })
}

export function deleteCommand(kind: RecordKind<never>): Command {
  const { noun, byName, deletes, path } = kind
  return agentCommand({
    purpose: `Deletes one ${noun}. ${deletes}`,
    usage: usageOf(kind),
    examples: [example(kind)],
    flags: { ...whichFlags(kind), ...clusterFlags },
    errorPrefix: `Error deleting ${noun}`,
    async run({ flags, args, api, cli }) {
      expectNoArguments({ args })
      const found = await pathOf(kind, api, flags as RecordRef)
      // Records with an ID can be read by name, but must be deleted by ID.
      const isName = byName === '/name/' && found.startsWith(`${path}/name/`)
      const place = isName ? `${path}/${(await api.get<{ readonly ID: string }>(found)).ID}` : found
      await api.send('DELETE', place)
      const id = decodeURIComponent(place.slice(path.length + 1))
      cli.print(`${noun.charAt(0).toUpperCase()}${noun.slice(1)} "${id}" deleted successfully\n`)
    },
  })
}

function usageOf(kind: RecordKind<never>): string {
  return Object.entries(whichFlags(kind))
    .map(([flag, { value }]) => `-${flag}=${value}`)
    .join(' | ')
}

const example = ({ byName }: RecordKind<never>): readonly [string, string] =>
  byName ? ['By its name', '-name=shop'] : ['By an ID prefix', '-id=6e1f']
