/**
 * Measures what a real, secured client agent costs three servers, with the same work for each product. This needs root.
 *
 *     CONSUL=FILE node bench/real-hosts.ts [--hosts=40] [--idle=360] [--phases=idle,work,change,kill] [--release=0.12.0]
 *                                                          [--work=60] [--kills=10] [--changes=40] [--rest=10] [--without=consul] [--together] [--enrolment]
 *
 * The hosts always start and idle, because the other figures exclude what they would have cost idle. `kill` includes the return.
 * The products run in turn. With `--together`, they run at once, each in its own network namespace, which needs 4 GB for each.
 * `--enrolment` compares enrolled hosts with those of `auto_encrypt`, instead of products.
 */
import { findProgram } from '../test/support/find-program.ts'
import { chosenRelease, ourBundle } from './bundles.ts'
import { option, textOption } from './option.ts'
import { inOwnNetwork } from './own-network.ts'
import { measure, type Plan, type Rows } from './real-hosts/phases.ts'
import type { Variant } from './real-hosts/secured-product.ts'

const cachingConsul = 'Consul with its DNS cache'
/** By the title of their column. The others have the default settings for DNS. */
const variants: Readonly<Record<string, Variant>> = {
  Enrolled: { certificates: 'cluster-key' },
  auto_encrypt: { certificates: 'auto-encrypt' },
  [cachingConsul]: {},
}
const knownPhases = ['idle', 'work', 'change', 'kill']

function readPlan(): Plan {
  const phases = textOption('phases', knownPhases.join()).split(',')
  if (phases.some((name) => !knownPhases.includes(name)))
    throw new Error(`--phases=${phases.join()} may name only ${knownPhases.join(', ')}`)
  const hosts = option('hosts', 40)
  if (!(hosts >= 2 && hosts <= 250)) throw new Error(`--hosts=${hosts} must be between 2 and 250`)
  return {
    hosts,
    idleMs: 1_000 * option('idle', 360),
    restMs: 1_000 * option('rest', 10),
    workMs: phases.includes('work') ? 1_000 * option('work', 60) : 0,
    changes: phases.includes('change') ? option('changes', 40) : 0,
    kills: phases.includes('kill') ? Math.min(hosts >> 1, option('kills', 10)) : 0,
  }
}

const nameOf = (title: string): string => title.toLowerCase().replace(/ .*/, '')

/** By the title of their column. */
function chosenPrograms(): readonly (readonly [title: string, program: string])[] {
  const without = textOption('without', '').split(',')
  const consul = findProgram('consul')
  const ours = process.env['PROCONSUL'] ?? ourBundle()
  if (process.argv.includes('--enrolment')) return ['Enrolled', 'auto_encrypt'].map((title) => [title, ours])
  const all = [
    ['Proconsul', ours] as const,
    ...Object.entries(chosenRelease()),
    ...(consul ? ['Consul', cachingConsul].map((title) => [title, consul] as const) : []),
  ]
  return all.filter(([title]) => !without.includes(nameOf(title)))
}

async function compare({ hosts }: Plan): Promise<void> {
  const programs = chosenPrograms()
  const runs: Promise<Rows>[] = []
  for (const [title, program] of programs) {
    runs.push(inOwnNetwork<Rows>(`${title}=${program}`))
    if (!process.argv.includes('--together')) await runs.at(-1)
  }
  const columns = await Promise.all(runs)
  const lines = [
    [`${hosts} real hosts`, ...programs.map(([title]) => title)],
    ['---', ...programs.map(() => '---')],
    ...Object.keys(columns[0] ?? {}).map((label) => [label, ...columns.map((rows) => rows[label])]),
  ]
  for (const cells of lines) console.log(`| ${cells.join(' | ')} |`)
}

const [, title, program] = /^(.*?)=(.*)/.exec(textOption('inside', '')) ?? []
if (title && program) {
  const rows = await measure(title, program, readPlan(), variants[title] ?? { withoutDnsCache: true })
  process.stdout.write(JSON.stringify(rows), () => process.exit())
} else await compare(readPlan())
