import { globSync, readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { withProject } from '../../support/compiler.ts'
import { instrument } from './instrument.ts'
import { otherNames } from './names.ts'
import { cores, instrumentAll } from './table.ts'

const source = `function next(count: number) {
  if (count < 3) count += 1
  else count = 0
  return { count }
}
const other = () => true
next(1).count + ' ' + next(3).count`

test('each mutant makes one change, and without one the code is unchanged', () => {
  const { code, mutants } = instrument('a.ts', source, ['next'])
  const run = (mutant: string): string => runInNewContext(code, { isMutant: (id: string) => id === mutant })
  expect(Object.fromEntries(['none', ...mutants].map((mutant) => [mutant, run(mutant)]))).toEqual({
    none: '2 0',
    'a.ts:2:7 count < 3 → true': '2 4',
    'a.ts:2:7 count < 3 → false': '0 0',
    'a.ts:2:7 count < 3 → count <= 3': '2 4',
    'a.ts:2:18 count += 1 → count -= 1': '0 0',
    'a.ts:2:18 count += 1 → nothing': '1 0',
    'a.ts:3:8 count = 0 → nothing': '2 3',
  })
})

test.each(Object.entries(cores))(
  'each pattern of the core %s finds mutants or tests',
  (_, { sources, tests }) => {
    const hasMutants = (pattern: string) =>
      instrumentAll({ sources: [pattern], tests })
        .values()
        .some(({ mutants }) => mutants.length > 0)
    expect(sources.filter((pattern) => !hasMutants(pattern))).toEqual([])
    expect(tests.filter((pattern) => globSync(`test/${pattern}.test.ts`).length === 0)).toEqual([])
  },
)

test('a name is swapped only for one of the same type that is already declared', () => {
  const file = 'test/mutations/cores/testdata/names.ts'
  const names = withProject('tsconfig.json', (project) => otherNames(project, file))
  const { code, mutants } = instrument('a.ts', readFileSync(file, 'utf8'), undefined, names)
  const call = `${code.replace('export', '')}; describe({ low: 1, high: 5, unit: 'm' }, 10)`
  const run = (mutant: string): string => runInNewContext(call, { isMutant: (id: string) => id === mutant })
  expect(Object.fromEntries(['none', ...mutants].map((mutant) => [mutant, run(mutant)]))).toEqual({
    none: '11 m',
    'a.ts:3:15 range.low → range.high': '15 m',
    'a.ts:4:13 sum → step': '10 m',
  })
})
