import { expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { readRecording, recordedRelease } from '../recorded.ts'
import { whileServersDie, type Descriptions } from './cluster.ts'
import { differences } from './differences.ts'

const recorded = readRecording<string[]>(`${recordedRelease}-self-description`)

const missingIn = (ours: Descriptions): string[] =>
  [...ours].flatMap(([place, facts]) =>
    [...new Set(recorded.get(place)).difference(new Set(facts))].map((fact) => `${place}: ${fact}`),
  )

test('while servers die, agents say about themselves what Consul says, except for the listed differences', async () => {
  const all: Descriptions = new Map()
  await whileServersDie('proconsul', (describe) =>
    eventually('each difference has a reason', async () => {
      const ours = await describe()
      expect(
        missingIn(ours).filter((fact) => !differences.some(({ pattern }) => pattern.test(fact))),
      ).toEqual([])
      for (const [place, facts] of ours) all.set(place, facts)
      return true
    }),
  )
  expect([...all.keys()]).toEqual([...recorded.keys()])
  const missing = missingIn(all)
  expect(differences.filter(({ pattern }) => !missing.some((fact) => pattern.test(fact)))).toEqual([])
})
