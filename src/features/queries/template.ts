/** Templates: prepared queries that apply to every name with their prefix. */
import { Budget } from '../../base/budget.ts'
import { failure, isFailure } from '../../base/failure.ts'
import { compileCost, compilePattern, type Pattern } from '../../formats/pattern.ts'
import type { PreparedQueryData, Search } from './record.ts'

/** Compiled once for each query; records never change. */
const patterns = new WeakMap<object, Pattern>()

const units = { variable: 1, character: 0.05 } as const
const tooCostly =
  'the query template takes too long to render; use a shorter name, fewer variables or a simpler Regexp'

/**
 * The query for this name. Queries that are not templates are the same for all names. Throws `api.failed` for an
 * invalid template, and `limits.too-costly`.
 */
export function rendered<T extends Pick<PreparedQueryData, 'name' | 'template' | 'search'>>(
  query: T,
  name: string,
): T {
  const { template, search } = query
  if (template.type === '') return query
  const budget = new Budget(tooCostly)
  const words: TemplateContext = {
    budget,
    variables: new Map([
      ['name.full', name],
      ['name.prefix', query.name],
      ['name.suffix', name.startsWith(query.name) ? name.slice(query.name.length) : name],
      // Network segments are a feature of Consul Enterprise.
      ['agent.segment', ''],
    ]),
    groups: groupsIn(name, template, budget),
  }
  const filled = withTexts(search, (text, fieldName) => fill(text, `Service.${fieldName}`, words))
  const tags = template.removeEmptyTags ? (filled.tags ?? []).filter((tag) => tag !== '') : filled.tags
  return { ...query, search: { ...filled, tags } }
}

/** Throws like `rendered`, because later callers could not fix an error in the template. */
export function checkTemplate(query: PreparedQueryData): void {
  const { type, regexp } = query.template
  if (type !== '') new Budget('the Regexp takes too long to compile; simplify it').spend(compileCost(regexp))
  rendered(query, query.name)
}

function groupsIn(name: string, template: PreparedQueryData['template'], budget: Budget): readonly string[] {
  if (template.regexp === '') return []
  const pattern = patterns.getOrInsertComputed(template, () => compile(template.regexp))
  return pattern.groupsIn(name, budget)
}

function compile(regexp: string): Pattern {
  try {
    return compilePattern(regexp)
  } catch (error) {
    if (isFailure(error, 'pattern.malformed')) throw refusal(`Bad Regexp: ${error.message}`)
    throw error
  }
}

function withTexts(search: Search, edit: (text: string, fieldName: string) => string): Search {
  const { failover, nodeMeta, serviceMeta } = search
  const list = (texts: readonly string[] | undefined, fieldName: string): readonly string[] | undefined =>
    texts?.map((text, at) => edit(text, `${fieldName}[${at}]`))
  const values = (labels: Search['nodeMeta'], fieldName: string): Search['nodeMeta'] =>
    labels &&
    Object.fromEntries(Object.entries(labels).map(([key, text]) => [key, edit(text, `${fieldName}[${key}]`)]))
  return {
    ...search,
    service: edit(search.service, 'Service'),
    failover: {
      ...failover,
      datacenters: list(failover.datacenters, 'Failover.Datacenters'),
      targets: failover.targets?.map((target, at) =>
        typeof target === 'string'
          ? edit(target, `Failover.Targets[${at}]`)
          : { peer: edit(target.peer, `Failover.Targets[${at}].Peer`) },
      ),
    },
    ...(search.peer !== undefined && { peer: edit(search.peer, 'Peer') }),
    ignoreCheckIds: list(search.ignoreCheckIds, 'IgnoreCheckIDs'),
    near: edit(search.near, 'Near'),
    tags: list(search.tags, 'Tags'),
    nodeMeta: values(nodeMeta, 'NodeMeta'),
    serviceMeta: values(serviceMeta, 'ServiceMeta'),
  }
}

interface TemplateContext {
  readonly budget: Budget
  readonly variables: ReadonlyMap<string, string>
  /** The groups of the regular expression, with the whole match first; empty without a match. */
  readonly groups: readonly string[]
}

/** Replaces variables such as `${name.suffix}` and `${match(1)}`. `$$` is a dollar sign. */
function fill(text: string, fieldName: string, { variables, groups, budget }: TemplateContext): string {
  return text.replace(
    /\$\$|\$\{([^}]*)(\}?)/g,
    (found, inner: string | undefined, end: string, at: number) => {
      budget.spend(units.variable)
      if (inner === undefined) return '$'
      const [, variable, group] = /^\s*(?:([a-z_][\w.]*)|match\(\s*(-?\d+)\s*\))\s*$/i.exec(inner) ?? []
      if (end === '' || (variable === undefined && group === undefined)) {
        const allowed = [...variables.keys(), 'match(1)'].map((each) => `\${${each}}`).join(', ')
        throw refusal(`Bad format '${text}' in ${fieldName}: there is no ${found}, only ${allowed}`)
      }
      const word = variable === undefined ? (groups[Number(group)] ?? '') : variables.get(variable)
      budget.spend(units.character * (word?.length ?? 0))
      if (word !== undefined) return word
      const column = at + 3 + inner.search(/\S/)
      throw refusal(
        `Bad evaluation for '${text}' in ${fieldName}: 1:${column}: unknown variable accessed: ${variable}`,
      )
    },
  )
}

/** Consul detects these errors when it applies the write, and its message says so. */
function refusal(reason: string): Error {
  return failure('api.failed', { reason: `raft apply failed: failed compiling template: ${reason}` })
}
