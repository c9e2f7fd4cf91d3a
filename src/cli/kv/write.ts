/** Applies edits, and tells the user what was written and how to undo it. */
import { listSome } from '../../base/list-some.ts'
import { withoutLogin } from '../../net/without-login.ts'
import type { FlagTable } from '../../config/flags.ts'
import { apply, type Applied, type Failure } from '../../key-plan/apply.ts'
import { batches, operationsMax } from '../../key-plan/batches.ts'
import { contentOf, isSame } from '../../key-plan/content.ts'
import { invert, type Edit } from '../../key-plan/plan.ts'
import { reachFlags } from '../agent-api.ts'
import { exit, refusal, type KeyCall } from './report.ts'
import { listChanges, reasonOf, sender } from './requests.ts'
import { inNamespace, namespaceFlags } from '../namespaces.ts'

export const writeFlags = {
  split: { kind: 'boolean', help: 'Allow several transactions; readers see the states in between' },
} as const satisfies FlagTable

export const needsSplit = (max = operationsMax): string =>
  `The plan exceeds one transaction (${max} keys, about 380 KiB); -split allows several, but readers then see the states in between.`

export interface Written {
  readonly applied: readonly Applied[]
  /** How to undo it, or why that is not possible. */
  readonly undo: string
  /** Aborted by SIGINT and SIGTERM. */
  readonly stop: AbortSignal
}

/** Throws unless all edits were applied. */
export async function write(
  call: KeyCall<typeof writeFlags>,
  prefix: string,
  edits: readonly Edit[],
  max = operationsMax,
): Promise<Written> {
  const { flags, api, cli, report } = call
  const parts = batches(edits, max)
  if (parts.length > 1 && !flags.split) throw refusal(`${needsSplit(max)} Nothing was written.`)
  const stop = new AbortController()
  // Wrappers such as `timeout` deliver a signal twice. The second must not end us before we say what was written.
  cli.onStop(() => stop.abort())
  const { applied, failure } = await apply(parts, sender(api, stop.signal), max)
  // Older releases of Consul take fewer operations, and only their refusal shows it.
  if (
    max > 64 &&
    applied.length === 0 &&
    /^status 413 .*too many operations \(\d+ > 64\)/.test(failure?.reason ?? '')
  )
    return write(call, prefix, edits, 64)
  let undo = ''
  if (applied.length > 0) {
    try {
      const command = await undoCommand(call, prefix, applied)
      report.fields['Undo'] = command
      undo = `To undo: ${command}`
    } catch (error) {
      undo = `No undo is offered. ${reasonOf((error as Error).message)}.`
    }
    report.say(`Applied ${namesOf(applied)}${inNamespace(api)}. ${undo}`, {
      Changes: applied.map(({ index }) => index ?? null),
    })
  }
  if (!failure) return { applied, undo, stop: stop.signal }
  if (applied.length > 0)
    throw refusal(
      `${describeFailure(failure)} Only ${applied.length} of ${parts.length} transactions are confirmed; run the command again to finish.`,
      exit.unsettled,
    )
  if (failure.kind === 'unknown')
    throw refusal(`${describeFailure(failure)} Check with kv diff or kv changes.`, exit.unsettled)
  throw refusal(
    `${describeFailure(failure)} Nothing was written.`,
    failure.kind === 'conflict' ? exit.conflict : exit.failed,
  )
}

export function namesOf(applied: readonly Applied[]): string {
  return `change${applied.length > 1 ? 's' : ''} ${applied.map(({ index }) => index ?? '(number unknown)').join(', ')}`
}

export function listed(keys: readonly string[]): string {
  return listSome(keys, 10)
}

export function describeFailure({ kind, keys, reason }: Failure): string {
  if (kind === 'conflict') return `Somebody else has changed ${listed(keys)}.`
  if (kind === 'refused') return `Cannot write ${listed(keys) || 'the keys'}: ${reasonOf(reason)}.`
  return `A write is unconfirmed, and may still take effect: ${reasonOf(reason)}.`
}

/** Throws unless the servers have every version that the command needs, and the token may read them. */
async function undoCommand(
  { api, cli, flags }: KeyCall,
  prefix: string,
  applied: readonly Applied[],
): Promise<string> {
  for (const { index, edits } of applied) {
    if (index === undefined) throw new Error('Look for the change with kv changes')
    const [change] = await listChanges(api, prefix, { change: index })
    const kept = new Map(change?.Keys.map(({ Key, Before }) => [Key, Before ? contentOf(Before) : undefined]))
    if (
      kept.size !== edits.length ||
      !edits.every(({ key, before }) => kept.has(key) && isSame(kept.get(key), before))
    )
      throw new Error('The servers have not kept all its versions; to go back, sync the earlier files')
  }
  const edits = applied.flatMap((each) => each.edits)
  // Without these flags, the command would reach another cluster.
  const reach = Object.entries(flags)
    .filter(
      ([name]) => name === 'datacenter' || (name in reachFlags && name !== 'token' && name !== 'namespace'),
    )
    .map(
      ([name, value]) => `-${name}=${quoted(name === 'http-addr' ? withoutLogin(`${value}`) : `${value}`)}`,
    )
  const split = batches(invert(edits, 0)).length > 1 ? ['-split'] : []
  const folder = quoted(/^(?:$|-|kv:)/.test(prefix) ? `/${prefix}` : prefix)
  return [
    cli.program,
    'kv revert',
    ...reach,
    ...namespaceFlags(api),
    ...split,
    `-keys=${edits.length}`,
    folder,
    ...applied.map(({ index }) => index),
  ].join(' ')
}

const quoted = (word: string): string =>
  /^[\w./:-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
