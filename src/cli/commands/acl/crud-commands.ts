/** `read`, `list` and `delete`, which are the same for most kinds of records. */
import type { Flag } from '../../../config/flags.ts'
import { clusterFlags, type AgentApi } from '../../agent-api.ts'
import { agentCommand, type Command } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { wholeId, type IdKind } from './ids.ts'
import { expectNoArguments, recordCommand } from './record-command.ts'

export interface RecordKind<One extends Stored, Listed = One> {
  /** Such as `policy`. It is capitalized at the start of the deletion message. */
  readonly noun: string
  readonly plural: string
  /** For kinds whose records have an ID. */
  readonly ids?: IdKind
  readonly byId?: (api: AgentApi, id: string) => Promise<One>
  readonly byName?: (api: AgentApi, name: string) => Promise<One>
  readonly list: (api: AgentApi) => Promise<readonly Listed[]>
  /** By its ID, or by its name if it has none. */
  readonly remove: (api: AgentApi, key: string) => Promise<unknown>
  /** The consequence of a deletion, for the help text. */
  readonly deletes: string
  text(one: One, withMeta: boolean): string
  listText(all: readonly Listed[], withMeta: boolean): string
}

interface Stored {
  readonly ID?: string
  readonly ModifyIndex: number
}

type AnyKind = RecordKind<Stored, unknown>

interface RecordRef {
  readonly id?: string | undefined
  readonly name?: string | undefined
}

type WhichFlags = Readonly<Partial<Record<keyof RecordRef, Flag & { readonly kind: 'text' }>>>

function whichFlags({ noun, ids, byName }: AnyKind): WhichFlags {
  return {
    ...(ids && {
      id: { kind: 'text', value: 'ID', help: `ID of the ${noun}, or a unique prefix` },
    }),
    ...(byName && { name: { kind: 'text', value: 'NAME', help: `Name of the ${noun}` } }),
  } as const
}

export async function readRecord<One extends Stored>(
  kind: RecordKind<One, unknown>,
  api: AgentApi,
  { id, name }: RecordRef,
): Promise<One> {
  const { ids, byId, byName } = kind
  if (ids && byId && id) return byId(api, await wholeId(api, ids, id))
  if (byName && name) return byName(api, name)
  const flags = Object.keys(whichFlags(kind)).map((flag) => `-${flag}`)
  throw new CliError(`Must specify the ${flags.join(' or ')} parameter`)
}

/** Reads the record only if its name must be turned into its ID. */
async function keyOf(kind: AnyKind, api: AgentApi, ref: RecordRef): Promise<string> {
  if (kind.ids && ref.id) return wholeId(api, kind.ids, ref.id)
  if (!kind.ids && ref.name) return ref.name
  return (await readRecord(kind, api, ref)).ID ?? ''
}

export function readCommand(kind: AnyKind): Command {
  return recordCommand({
    purpose: `Prints one ${kind.noun}.`,
    usage: usageOf(kind),
    examples: [example(kind)],
    flags: whichFlags(kind),
    errorPrefix: `Error reading ${kind.noun}`,
    find: ({ flags, api }) => readRecord(kind, api, flags as RecordRef),
    text: kind.text,
  })
}

export function listCommand({ plural, list, listText }: AnyKind): Command {
  return recordCommand({
    purpose: `Lists all ${plural}.`,
    usage: '[flags]',
    examples: [['For programs', '-format=json']],
    flags: {},
    errorPrefix: `Failed to retrieve the list of ${plural}`,
    find: ({ api }) => list(api),
    text: listText,
  })
}

export function deleteCommand(kind: AnyKind): Command {
  const { noun, deletes } = kind
  return agentCommand({
    purpose: `Deletes one ${noun}. ${deletes}`,
    usage: usageOf(kind),
    examples: [example(kind)],
    flags: { ...whichFlags(kind), ...clusterFlags },
    errorPrefix: `Error deleting ${noun}`,
    async run({ flags, args, api, cli }) {
      expectNoArguments({ args })
      const id = await keyOf(kind, api, flags as RecordRef)
      await kind.remove(api, id)
      cli.print(`${noun.charAt(0).toUpperCase()}${noun.slice(1)} "${id}" deleted successfully\n`)
    },
  })
}

function usageOf(kind: AnyKind): string {
  return Object.entries(whichFlags(kind))
    .map(([flag, { value }]) => `-${flag}=${value}`)
    .join(' | ')
}

const example = ({ byName }: AnyKind): readonly [string, string] =>
  byName ? ['By its name', '-name=shop'] : ['By an ID prefix', '-id=6e1f']
