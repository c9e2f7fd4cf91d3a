/** An agent has one thread, so a single slow match stops its DNS, its API and its heartbeats. It freezes the web UI too. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { check } from 'recheck'
import { expect, test } from 'vitest'
import { examples, exceptions } from './exceptions.ts'
import { expressionsIn, type Expression } from './find.ts'

const root = join(import.meta.dirname, '../..')

/** Without timeouts, recheck counts steps, so a busy machine cannot change a verdict. */
const deterministic = {
  randomSeed: 0,
  timeout: null,
  seedingTimeout: null,
  incubationTimeout: null,
  attackTimeout: null,
  // A negative value skips the timed trial on the real engine.
  recallTimeout: -1,
}

/** Returns undefined only if recheck finds the expression safe. */
async function faultOf({ pattern }: Pick<Expression, 'pattern'>): Promise<string | undefined> {
  if (!pattern) return 'its pattern is not constant'
  const result = await check(pattern.source, pattern.flags, deterministic)
  if (result.status === 'safe') return undefined
  if (result.status === 'unknown') return `no verdict: ${JSON.stringify(result.error)}`
  return `${result.complexity.summary} time for ${result.attack.pattern}`
}

const keyIn = (list: object, name: string): string | undefined =>
  Object.keys(list).find((key) => name.startsWith(key))

function expressionsOf(file: string): (Expression & { file: string; name: string })[] {
  const exampleFor = (code: string) => examples[keyIn(examples, `${file} ${code}`) ?? '']
  const found = expressionsIn(
    readFileSync(join(root, file), 'utf8'),
    exampleFor,
    file.endsWith('x') ? 'tsx' : 'ts',
  )
  return found.map((each) => ({ ...each, file, name: `${file} ${each.code}` }))
}

test(
  'each regular expression in src/ and ui/ takes linear time, or is an exception',
  { timeout: 1_800_000 },
  async () => {
    const all = globSync(['src/**/*.ts', 'ui/**/*.{ts,tsx}'], { cwd: root }).toSorted().flatMap(expressionsOf)
    expect(all.length).toBeGreaterThan(500)
    const wrong: string[] = []
    const used = new Set(all.map(({ name }) => keyIn(examples, name)))
    for (const each of all) {
      const fault = await faultOf(each)
      if (fault === undefined) continue
      const key = keyIn(exceptions, each.name)
      if (key === undefined) wrong.push(`${each.file}:${each.line} ${each.code}: ${fault}`)
      used.add(key)
    }
    expect.soft(wrong, 'rewrite these, or add them to exceptions.ts').toEqual([])
    const stale = Object.keys({ ...exceptions, ...examples }).filter((key) => !used.has(key))
    expect(stale, 'remove these from exceptions.ts').toEqual([])
  },
)

test.each<[string, RegExp]>([
  // This one let the metadata of one node stall DNS.
  [String.raw`key.replaceAll(/^[ \t]+|[ \t]+$/g, quote)`, /^2nd degree polynomial/],
  ['const last = /,(?=[^/]+$)/g', /^2nd degree polynomial \(fuzz\)/],
  ["const word: string = 'a+'; export const words = new RegExp(`^(${word})+$`)", /^exponential/],
  ["const blanks = () => RegExp(' +$')", /^2nd degree polynomial/],
  ["const text = 'a'; const compile = (text: string) => new RegExp(text)", /not constant/],
  ["import { text } from './text.ts'; const imported = new RegExp(text)", /not constant/],
])('%s is refused', { timeout: 600_000 }, async (code, fault) => {
  const found = expressionsIn(code, () => undefined)
  expect(await Promise.all(found.map(faultOf))).toEqual([expect.stringMatching(fault)])
})

test('an expression without a verdict is refused', async () => {
  expect(await faultOf({ pattern: { source: '(', flags: '' } })).toMatch(/^no verdict/)
})
