/** What `kv diff` and `kv sync` both do: make the plan, print it, and refuse a dangerous one. */
import { counted } from '../../base/counted.ts'
import type { FlagTable } from '../../config/flags.ts'
import { finish } from '../../key-plan/content.ts'
import { actionOf, plan, type Edit, type Plan } from '../../key-plan/plan.ts'
import type { Problem } from '../../key-plan/problem.ts'
import { emptiedContexts } from '../../key-plan/spring/contexts.ts'
import { emptiedObjectLists } from '../../key-plan/spring/empty-lists.ts'
import { otherRanks } from '../../key-plan/spring/ranks.ts'
import { checkSyntax } from '../../key-plan/syntax.ts'
import { checkName } from '../commands/kv-transfer.ts'
import { missingSubmodules } from './checkout.ts'
import { conversionFlags, convert, problemIn, type ConvertedEntry } from './conversion.ts'
import { excluderOf, expectRelative } from './globs.ts'
import { withoutOversized } from './large-values.ts'
import { certainMistakes, emptiedFolders, idleExcludes, leftoverItems, mistakesInValues } from './mistakes.ts'
import { planId } from './plan-id.ts'
import { describeProblems, refusalOf } from './problems.ts'
import { exit, refusal, type KeyCall } from './report.ts'
import { listKeys, reasonOf } from './requests.ts'
import { showEdits, showFlags, summaryOf } from './show-edits.ts'
import { kindOf, readSource, rootsOf, sourceFlags } from './source.ts'
import { misleadingExcludes } from './spring-excludes.ts'
import { listed } from './write.ts'
import { expectNamedNamespace, expectOwnNamespace, inNamespace } from '../namespaces.ts'

const usualDeletesMax = 10

export const reviewFlags = {
  prune: { kind: 'boolean', help: 'Delete keys that the source lacks' },
  'max-deletes': {
    kind: 'number',
    value: 'COUNT',
    help: `Refuse a plan that deletes more keys (default ${usualDeletesMax})`,
  },
  exclude: { kind: 'list', value: 'GLOB', help: 'Ignore these names on both sides; repeatable' },
  expect: { kind: 'text', value: 'PLAN', help: 'Refuse any plan but the one with this ID' },
  strict: {
    kind: 'boolean',
    help: 'Refuse likely mistakes; with -verify, check health even if nothing differs',
  },
  allow: {
    kind: 'list',
    value: 'MISTAKE',
    help: 'Accept what is otherwise refused as wrong, such as conflict-marker; repeatable',
  },
  ...showFlags,
  ...conversionFlags,
  ...sourceFlags,
} as const satisfies FlagTable

type ReviewCall = KeyCall<typeof reviewFlags>
type Entries = ReadonlyMap<string, ConvertedEntry>

export interface Reviewed extends Plan {
  /** With `-spring`, the contexts that lose their last visible key. */
  readonly emptied: readonly string[]
  /** With `-spring`, the keys that are deleted. */
  readonly removedProperties: readonly string[]
}

interface SourcePlan extends Reviewed {
  /** By key. */
  readonly entries: Entries
  /** Apart from those within values. */
  readonly mistakes: readonly Problem[]
}

export async function review(
  call: ReviewCall,
  source: string,
  prefix: string,
  { writes = false } = {},
): Promise<Reviewed> {
  const { flags, api, report } = call
  const planned = await makePlan(call, source, prefix)
  if (writes) expectNamedNamespace(api)
  const { entries, edits, skipped, unchanged } = planned
  const checked = await withoutOversized(call, edits, writes)
  const problems = [...planned.problems, ...(await syntaxProblems(checked, entries))]
  if (problems.length > 0) throw refusalOf(problems.map((each) => ({ ...each, name: each.name || source })))
  // A transaction accepts names that the agent would then refuse to read.
  for (const { key } of edits.filter(({ after }) => after))
    await checkName(api, key).catch(({ message }: Error) => {
      throw refusal(`${entries.get(key)?.origin}: ${reasonOf(message)}`)
    })
  const inValues = await mistakesInValues(checked, entries, kindOf(source) === 'directory')
  const mistakes = warningsAmong([...planned.mistakes, ...inValues], flags)
  const id = planId(edits, entries, {
    target: api.namespace,
    source: flags['source-namespace'],
  })
  showEdits(call, edits)
  report.show(
    {
      Plan: id,
      Unchanged: unchanged,
      Skipped: skipped.map(({ key, reason }) => ({ Key: key, Reason: reason })),
    },
    [
      ...skipped.map(({ key, reason }) => `! ${key} (skipped: ${reason})`),
      `Plan ${id}${inNamespace(api)}: ${summaryOf(edits)}, ${unchanged} unchanged.`,
    ],
  )
  for (const line of describeProblems(mistakes)) report.warn(line)
  const emptyLists = edits.map(({ key }) => key).filter((key) => entries.get(key)?.spring?.isEmptyList)
  if (emptyLists.length > 0)
    report.warn(
      `An empty list is written as empty text in ${listed(emptyLists)}. That suits a list of scalars, but Spring does not start if it expects a list of objects; then remove the property.`,
    )
  if (flags.expect !== undefined && flags.expect !== id)
    throw refusal(
      `The plan is ${id}, not "${flags.expect}"; review it again with kv diff. Nothing was written.`,
      exit.conflict,
    )
  checkDeletions(planned, flags['max-deletes'])
  return planned
}

/** Throws unless all that `-allow` does not name are only warnings. */
function warningsAmong(all: readonly Problem[], { allow = [], strict }: ReviewCall['flags']): Problem[] {
  const unknown = allow.find((name) => !certainMistakes.some((code) => code === name))
  if (unknown !== undefined)
    throw refusal(`Invalid -allow=${unknown}; use one of ${certainMistakes.join(', ')}`)
  const mistakes = all.filter(({ code }) => !allow.includes(code))
  const certain = mistakes.filter(({ code }) => certainMistakes.includes(code))
  const flags = [...new Set(certain.map(({ code }) => `-allow=${code}`))].join(' ')
  if (strict && mistakes.length > certain.length)
    throw refusalOf(mistakes, 'Nothing was written, because of -strict.')
  if (certain.length > 0) throw refusalOf(certain, `Nothing was written. If this is intended, add ${flags}.`)
  return mistakes
}

async function makePlan(call: ReviewCall, source: string, prefix: string): Promise<SourcePlan> {
  const { flags, api, report } = call
  if ((flags['max-deletes'] ?? 0) < 0)
    throw refusal(`Invalid -max-deletes=${flags['max-deletes']}; use 0 or more`)
  expectRelative(flags.exclude ?? [], [prefix, ...rootsOf(source, flags['source-prefix'])])
  const isExcluded = excluderOf(flags.exclude)
  const raw = await readSource(call, source, prefix, isExcluded)
  const converted = await convert(raw, flags, prefix)
  const wanted = converted.entries.filter(({ name }) => !isExcluded(name))
  const { keys, isFiltered } = await listKeys(api, prefix, { consistent: true })
  for (const { name, namespace } of raw.entries) expectOwnNamespace(api, name, namespace)
  // Hidden keys of the target are safe: a plan deletes only what it saw, and creates only what does not exist.
  if (isFiltered)
    report.warn(
      `ACLs may hide keys below ${prefix || '/'}, so a key that is shown as new may exist.${flags.prune ? ' Hidden keys are not pruned.' : ''}`,
    )
  const isDirectory = kindOf(source) === 'directory'
  const prunes = (name: string): boolean =>
    name !== '' && !converted.isLeftOut(name) && !(isDirectory && dottedOrFolder.test(name))
  const nameOf = ({ key }: { readonly key: string }): string => key.slice(prefix.length)
  const target = keys.filter((each) => !isExcluded(nameOf(each)))
  const planned = finish(plan(wanted, target, { prefix, prunes: flags.prune ? prunes : undefined }))
  const entries = new Map(wanted.map((entry) => [prefix + entry.name, entry]))
  const deleted = planned.edits.filter(({ after }) => !after).map(nameOf)
  const stored = keys.map(nameOf)
  const gone = new Set(deleted)
  const remaining = [...stored.filter((name) => !gone.has(name)), ...wanted.map(({ name }) => name)]
  return {
    ...planned,
    entries,
    emptied: flags.spring
      ? emptiedContexts(converted.entries, deleted, remaining).map((name) => prefix + name)
      : [],
    removedProperties: flags.spring ? deleted.map((name) => prefix + name) : [],
    problems: [
      ...planned.problems,
      ...emptiedObjectLists(wanted),
      ...(isDirectory ? missingSubmodules(source, deleted) : []),
    ],
    mistakes: [
      ...converted.mistakes,
      ...otherRanks(wanted),
      ...emptiedFolders(converted, deleted),
      // A narrow token cannot see the secrets that a pattern is meant to protect.
      ...(flags.exclude && !isFiltered ? idleExcludes(flags.exclude, converted, raw.excluded, stored) : []),
      ...(flags.spring && flags.exclude
        ? misleadingExcludes(flags.exclude, converted, {
            excludedFiles: raw.excluded,
            stored,
            deleted,
            prunes: !!flags.prune,
          })
        : []),
      ...(flags.spring && !flags.prune
        ? leftoverItems(
            entries,
            target.map(({ key }) => key),
          )
        : []),
    ],
  }
}

const dottedOrFolder = /(?:^|\/)\.|\/$/

async function syntaxProblems(edits: readonly Edit[], entries: Entries): Promise<Problem[]> {
  const problems: Problem[] = []
  for (const entry of edits.flatMap(({ key }) => entries.get(key) ?? [])) {
    const fault = await checkSyntax(entry.value, entry.format)
    if (fault) problems.push(problemIn(entry, fault))
  }
  return problems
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
