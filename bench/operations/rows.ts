/**
 * Reads the rows in `rows/`. A blank line ends a group, and the steps of a group apply to all of its rows:
 *
 *     once p = PUT /v1/acl/policy {"Name":"p{n}"}     prepares the group, and names the reply
 *     each PUT /v1/kv/a {n}                           changes the data before every run of a row
 *     one GET /v1/acl/policy/{p.ID}                   a row about one item, or a fixed number of them
 *     all ours $ kv list                              a row about all items; a command that Consul lacks
 *     after DELETE /v1/acl/policy/{reply.ID}          undoes a run
 *
 * A step is a request, a command (`$ …`), or a file for commands (`> NAME TEXT`). `{n}` is new in each run; `data.ts` has the
 * other variables. Further words: `empty` allows an empty list as the reply, `stream` ends with the first bytes of the body,
 * `secured` is for our cluster with a cluster key and in trial mode, `partner` goes to the product's other cluster, and
 * `until` repeats a step until it succeeds.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const roles = ['once', 'each', 'after', 'one', 'all'] as const
const markers = ['ours', 'secured', 'empty', 'stream', 'partner', 'until'] as const

export interface Step {
  readonly role: (typeof roles)[number]
  readonly markers: readonly (typeof markers)[number][]
  /** The variable for its reply. */
  readonly name: string | undefined
  /** A method, `$` or `>`. */
  readonly verb: string
  readonly rest: string
}

export interface Row {
  readonly title: string
  readonly timed: Step
  /** The rows of a group share this list. */
  readonly once: readonly Step[]
  readonly each: readonly Step[]
  readonly after: readonly Step[]
}

const syntax = new RegExp(
  `^(${roles.join('|')}) ((?:(?:${markers.join('|')}) )*)(?:(\\w+) = )?(GET|PUT|POST|DELETE|\\$|>) (.+)$`,
)

export function parseStep(line: string): Step {
  const [, role, words = '', name, verb, rest] = syntax.exec(line) ?? []
  if (!role) throw new Error(`"${line}" is not a step; bench/operations/rows.ts describes the format`)
  return { role, markers: words.split(' ').filter(Boolean), name, verb, rest } as Step
}

function titleOf({ verb, rest }: Step): string {
  return (verb === '$' ? rest : `${verb} ${rest.split(' ')[0]}`)
    .replaceAll('{n}', 'N')
    .replaceAll(/\{(\w+)[\w.]*\}/g, (_, name: string) => name.toUpperCase())
}

/** For reads of what no request can change. It still moves the index that an answer may be kept under. */
const anyChange = parseStep('each PUT /v1/kv/tick {n}')

export function parseRows(text: string): Row[] {
  return text.split('\n\n').flatMap((group) => {
    const lines = group.split('\n').filter((line) => line !== '' && !line.startsWith('#'))
    const steps = lines.map(parseStep)
    const having = (...wanted: Step['role'][]): Step[] => steps.filter(({ role }) => wanted.includes(role))
    const [once, each, after] = [having('once'), having('each'), having('after')]
    return having('one', 'all').map((timed) => ({
      title: titleOf(timed),
      timed,
      once,
      each: each.length === 0 && timed.verb === 'GET' ? [anyChange] : each,
      after,
    }))
  })
}

/** In the order of the files' names. */
export function readRows(): Row[] {
  const folder = join(import.meta.dirname, 'rows')
  const files = readdirSync(folder).toSorted()
  return files.flatMap((file) => parseRows(readFileSync(join(folder, file), 'utf8')))
}
