/** What `kv diff` and `kv sync` both do: make the plan, print it, and refuse a dangerous one. */
import { createHash } from 'node:crypto'
import { counted } from '../../base/counted.ts'
import type { FlagTable } from '../../config/flags.ts'
import { finish } from '../../key-plan/content.ts'
import { actionOf, plan, type Edit, type Plan } from '../../key-plan/plan.ts'
import type { Problem } from '../../key-plan/problem.ts'
import { checkSyntax } from '../../key-plan/syntax.ts'
import { checkName } from '../commands/kv-transfer.ts'
import { conversionFlags, convert, type ConvertedEntry } from './conversion.ts'
import { expectRelative, matcherOf } from './globs.ts'
import { refusalOf } from './problems.ts'
import { exit, refusal, type KeyCall } from './report.ts'
import { listKeys, reasonOf } from './requests.ts'
import { showEdits, showFlags, summaryOf } from './show-edits.ts'
import { kindOf, readSource, rootsOf, sourceFlags } from './source.ts'

const usualDeletesMax = 10
const usualValueBytesMax = 524_288

export const reviewFlags = {
  prune: { kind: 'boolean', help: 'Delete keys that the source lacks' },
  'max-deletes': {
    kind: 'number',
    value: 'COUNT',
    help: `Refuse a plan that deletes more keys (default ${usualDeletesMax})`,
  },
  exclude: { kind: 'list', value: 'GLOB', help: 'Ignore these names on both sides; repeatable' },
  expect: { kind: 'text', value: 'PLAN', help: 'Refuse any plan but the one with this ID' },
  ...showFlags,
  ...conversionFlags,
  ...sourceFlags,
} as const satisfies FlagTable

type ReviewCall = KeyCall<typeof reviewFlags>
type Entries = ReadonlyMap<string, ConvertedEntry>

export async function review(call: ReviewCall, source: string, prefix: string): Promise<readonly Edit[]> {
  const { flags, api, report } = call
  const { entries, ...planned } = await makePlan(call, source, prefix)
  const { edits, skipped, unchanged } = planned
  const problems = [...planned.problems, ...(await syntaxProblems(edits, entries))]
  if (problems.length > 0) throw refusalOf(problems.map((each) => ({ ...each, name: each.name || source })))
  // A transaction accepts names that the agent would then refuse to read.
  for (const { key } of edits.filter(({ after }) => after))
    await checkName(api, key).catch(({ message }: Error) => {
      throw refusal(`${entries.get(key)?.origin}: ${reasonOf(message)}`)
    })
  const id = idOf(edits, entries)
  showEdits(call, edits)
  report.show(
    {
      Plan: id,
      Unchanged: unchanged,
      Skipped: skipped.map(({ key, reason }) => ({ Key: key, Reason: reason })),
    },
    [
      ...skipped.map(({ key, reason }) => `! ${key} (skipped: ${reason})`),
      `Plan ${id}: ${summaryOf(edits)}, ${unchanged} unchanged.`,
    ],
  )
  for (const { key } of edits.filter(({ after }) => after && after.value.length > usualValueBytesMax))
    report.warn(
      `${key} has more than 512 KiB; unless limits.kv_max_value_size allows that, leave it out with -exclude.`,
    )
  if (flags.expect !== undefined && flags.expect !== id)
    throw refusal(
      `The plan is ${id}, not "${flags.expect}"; review it again with kv diff. Nothing was written.`,
      exit.conflict,
    )
  checkDeletions(planned, flags['max-deletes'])
  return edits
}

async function makePlan(
  call: ReviewCall,
  source: string,
  prefix: string,
): Promise<Plan & { readonly entries: Entries }> {
  const { flags, api, report } = call
  if ((flags['max-deletes'] ?? 0) < 0)
    throw refusal(`Invalid -max-deletes=${flags['max-deletes']}; use 0 or more`)
  expectRelative(flags.exclude ?? [], [prefix, ...rootsOf(source, flags['source-prefix'])])
  const isExcluded = await matcherOf('exclude', flags.exclude)
  const converted = await convert(await readSource(call, source, prefix, isExcluded), flags, flags.exclude)
  const entries = converted.entries.filter(({ name }) => !isExcluded(name))
  const { keys, isFiltered } = await listKeys(api, prefix, { consistent: true })
  const hidden = `ACLs may hide keys below ${prefix || '/'}`
  if (isFiltered && flags.prune) throw refusal(`${hidden}; -prune needs a token that can read all of them`)
  if (isFiltered) report.warn(`${hidden}, so a key that is shown as new may exist.`)
  const isDirectory = kindOf(source) === 'directory'
  const prunes = (name: string): boolean =>
    name !== '' && !converted.isLeftOut(name) && !(isDirectory && dottedOrFolder.test(name))
  const target = keys.filter(({ key }) => !isExcluded(key.slice(prefix.length)))
  return {
    ...finish(plan(entries, target, { prefix, prunes: flags.prune ? prunes : undefined })),
    entries: new Map(entries.map((entry) => [prefix + entry.name, entry])),
  }
}

const dottedOrFolder = /(?:^|\/)\.|\/$/

async function syntaxProblems(edits: readonly Edit[], entries: Entries): Promise<Problem[]> {
  const problems: Problem[] = []
  for (const { value, format, name, origin = name, trimmedLines = 0 } of edits.flatMap(
    ({ key }) => entries.get(key) ?? [],
  )) {
    const fault = await checkSyntax(value, format)
    if (fault) problems.push({ ...fault, name: origin, line: fault.line && fault.line + trimmedLines })
  }
  return problems
}

/** Omits the values, because the hash of a weak password reveals it. */
function idOf(edits: readonly Edit[], entries: Entries): string {
  const hash = createHash('sha256')
  for (const edit of edits)
    hash.update(JSON.stringify([edit.key, actionOf(edit), edit.index, entries.get(edit.key)?.index ?? 0]))
  return hash.digest('hex').slice(0, 12)
}

function checkDeletions({ edits, unchanged }: Plan, max: number | undefined): void {
  const count = edits.filter(({ after }) => !after).length
  const remedy = `check the source, or allow it with -max-deletes=${count}. Nothing was written.`
  if (count > (max ?? usualDeletesMax))
    throw refusal(`The plan deletes ${counted(count, 'key')}, more than ${max ?? usualDeletesMax}; ${remedy}`)
  const keepsNone = unchanged === 0 && !edits.some((edit) => actionOf(edit) === 'change')
  if (count > 0 && keepsNone && max === undefined)
    throw refusal(`The plan deletes every existing key; ${remedy}`)
}
