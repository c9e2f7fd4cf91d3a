import { counted } from '../../base/counted.ts'
import { batches } from '../../key-plan/batches.ts'
import { finish } from '../../key-plan/content.ts'
import {
  areComplete,
  keyCountOf,
  planRevert,
  type Conflict,
  type RecordedChange,
  type Revert,
} from '../../key-plan/revert.ts'
import type { AgentApi } from '../agent-api.ts'
import { exitsOfWrites, exit, keyCommand, prefixOf, refusal } from '../kv/report.ts'
import { listChanges, listKeys } from '../kv/requests.ts'
import { showEdits, showFlags, summaryOf } from '../kv/show-edits.ts'
import { listed, needsSplit, write, writeFlags } from '../kv/write.ts'
import { expectNamedNamespace, inNamespace } from '../namespaces.ts'

export const kvRevert = keyCommand({
  purpose: 'Undoes changes that kv changes lists, unless their keys were changed again.',
  usage: '[flags] PREFIX CHANGE...',
  exitCodes: exitsOfWrites,
  argumentCount: [2, Infinity],
  examples: [
    ['See what the undo would do', '-dry-run -show-values config/shop 9041'],
    ['Undo two changes together', 'config/shop 9041 9058'],
  ],
  flags: {
    'dry-run': { kind: 'boolean', help: 'Print the plan, and write nothing' },
    partial: { kind: 'boolean', help: 'Revert the keys that can be, and exit with 5 if others may remain' },
    keys: { kind: 'number', value: 'COUNT', help: 'How many keys the changes wrote, as kv sync printed it' },
    ...writeFlags,
    ...showFlags,
  },
  async run(call) {
    const { flags, args, api, report } = call
    const prefix = prefixOf(args[0])
    const changes = await readChanges(api, prefix, args.slice(1))
    if (!flags['dry-run']) expectNamedNamespace(api)
    const doubt = areComplete(changes, flags.keys) ? undefined : describeGaps(changes, flags.keys)
    const { keys } = await listKeys(api, prefix, { consistent: true })
    const { edits, ...planned } = withoutHeldKeys(finish(planRevert(changes, keys)), changes)
    // A split revert that was interrupted is finished by running it again.
    const conflicts = planned.conflicts.filter(
      ({ reason }) => !(flags.split && reason === 'already-reverted'),
    )
    showEdits(call, edits)
    report.show(
      { Complete: !doubt, Conflicts: conflicts.map(({ key, reason }) => ({ Key: key, Reason: reason })) },
      [
        ...conflicts.map(({ key, reason }) => `! ${key} (${conflictTexts[reason]})`),
        `Plan${inNamespace(api)}: ${summaryOf(edits)}.`,
      ],
    )
    const obstacle =
      doubt ??
      (conflicts.length > 0 ? `Cannot revert ${listed(conflicts.map(({ key }) => key))}.` : undefined)
    if (obstacle && !(flags.partial && edits.length > 0)) {
      const remedy =
        edits.length > 0
          ? 'To apply the plan above anyway, add -partial.'
          : 'Look for later changes with kv changes.'
      throw refusal(`${obstacle} ${remedy} Nothing was written.`, doubt ? exit.failed : exit.conflict)
    }
    if (edits.some(({ after }) => after))
      report.say('Restored keys are permanent: versions keep no expiry or lock.')
    if (flags['dry-run']) {
      if (obstacle) report.warn(obstacle)
      if (!flags.split && batches(edits).length > 1) report.warn(needsSplit())
      return exit.done
    }
    await write(call, prefix, edits)
    if (obstacle) throw refusal(`The revert is partial. ${obstacle}`, exit.unsettled)
    report.say('If the change came from files, revert them too, or the next sync applies it again.')
    return exit.done
  },
})

type Obstacle = Conflict | { readonly key: string; readonly reason: 'was-held' }

/** A leader's key that came back without its session or expiry would name a dead leader for ever. */
function withoutHeldKeys(
  { edits, conflicts }: Revert,
  changes: readonly RecordedChange[],
): Pick<Revert, 'edits'> & { readonly conflicts: readonly Obstacle[] } {
  const held = new Set(
    changes.flatMap(({ Keys }) => Keys.flatMap(({ Key, WasHeld }) => (WasHeld ? Key : []))),
  )
  const { refused = [], kept = [] } = Object.groupBy(edits, ({ key, after }) =>
    after && held.has(key) ? 'refused' : 'kept',
  )
  return {
    edits: kept,
    conflicts: [...conflicts, ...refused.map(({ key }): Obstacle => ({ key, reason: 'was-held' }))],
  }
}

async function readChanges(
  api: AgentApi,
  prefix: string,
  numbers: readonly string[],
): Promise<RecordedChange[]> {
  const changes: RecordedChange[] = []
  for (const change of new Set(numbers)) {
    if (!/^[1-9]\d*$/.test(change))
      throw refusal(`Invalid change "${change}"; use a number that kv changes lists`)
    const [found] = await listChanges(api, prefix, { change: BigInt(change), consistent: true })
    if (!found)
      throw refusal(
        `The servers keep no change ${change} below ${prefix || '/'}${inNamespace(api)}; see kv changes, or sync the earlier files`,
      )
    changes.push(found)
  }
  return changes
}

const conflictTexts: Readonly<Record<Obstacle['reason'], string>> = {
  changed: 'was changed again',
  'already-reverted': 'is already reverted',
  locked: 'is locked',
  expiring: 'expires',
  'was-held': 'was locked or had an expiry, and would be permanent; let its application write it again',
}

const gapTexts: Readonly<Record<string, string>> = {
  'oldest-change': 'it is the oldest that the servers keep, so only -keys=COUNT can prove it whole',
  'version-limit': 'a key has been written too often since',
  'outside-prefix': 'it also wrote keys outside this prefix',
}

function describeGaps(changes: readonly RecordedChange[], keyCount: number | undefined): string {
  const kept = keyCountOf(changes)
  if (keyCount !== undefined && keyCount !== kept)
    return `The servers keep versions of ${counted(kept, 'key')}, not ${keyCount}.`
  return changes
    .filter(({ Complete }) => !Complete)
    .map(
      ({ Index, Reasons = [] }) =>
        `Change ${Index} may be incomplete: ${Reasons.map((code) => gapTexts[code] ?? code).join('; ')}.`,
    )
    .join(' ')
}
