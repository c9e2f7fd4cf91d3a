/**
 * Every case against Consul and ours: the same answer, or a difference that is written down with its reason. Consul's is
 * the one that 1.21.4 gave when it was asked. Cases that are newer than that get the answer of 1.8.7, which runs here.
 */
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Agent } from './agents.ts'
import { cases, type Case } from './case.ts'
import type { Difference } from './difference.ts'
import { contradictions } from './contradictions.ts'
import { newerReleases } from './newer-releases.ts'
import { onPurpose } from './on-purpose.ts'
import type { Picture } from './picture.ts'
import { recordedAnswers } from './recorded.ts'

const agents: Agent[] = []
const recorded = recordedAnswers(cases)
/** What both answered here. */
const answers = new Map<Case, { readonly old: Picture; readonly ours: Picture }>()
const used = new Set<string>()

/** Each difference sees what those before it left. */
function changed(picture: Picture, asked: Case, differences: readonly Difference[]): Picture {
  return differences.reduce((before, { why, ours }) => {
    const after = ours(before, asked)
    if (!isDeepStrictEqual(after, before)) used.add(why)
    return after
  }, picture)
}

beforeAll(async () => {
  const [consul, proconsul] = [new Agent('consul'), new Agent('proconsul')]
  agents.push(consul, proconsul)
  await Promise.all(agents.map((agent) => agent.ready()))
  for (const asked of cases) {
    const [old, ours] = await Promise.all([consul.ask(asked), proconsul.ask(asked)])
    if (old && ours) answers.set(asked, { old, ours })
  }
})
afterAll(() => Promise.all(agents.map((agent) => agent.stop())))

const compared = cases.filter(({ until }) => until === undefined)

/** Consul 1.8.7 lacks too much of the mesh to speak for newer releases. */
const isOfMesh = ({ area }: Case): boolean => area.startsWith('mesh')

test('there are cases for everything, and recorded answers to nearly all', () => {
  expect(compared.length).toBeGreaterThanOrEqual(1_518)
  expect(recorded.size).toBeGreaterThanOrEqual(1_518)
  expect(compared.filter((asked) => isOfMesh(asked) && !recorded.has(asked))).toEqual([])
})

describe.each([...Map.groupBy(compared, ({ area }) => area)])('%s', (_, ofArea) => {
  describe.each([...Map.groupBy(ofArea, ({ heading }) => heading)])('%s', (_, ofHeading) => {
    test.each(ofHeading.map((asked) => [asked.line.slice(0, 160), asked] as const))('%s', (_, asked) => {
      const { old, ours } = answers.get(asked) ?? expect.unreachable()
      const theirs = recorded.get(asked) ?? changed(old, asked, newerReleases)
      const { body, ...head } = changed(theirs, asked, onPurpose)
      expect(ours).toEqual({ ...head, body: body instanceof RegExp ? expect.stringMatching(body) : body })
    })
  })
})

test('the assumed answers of newer releases match 1.21.4', () => {
  const wrong = [...recorded].flatMap(([asked, fact]) => {
    const { old } = answers.get(asked) ?? expect.unreachable()
    const guess = changed(old, asked, newerReleases)
    // With another status it was another decision, which no rule foretells.
    return guess.status === fact.status && !isOfMesh(asked)
      ? contradictions({ old, guess, fact }).map((place) => `${asked.line}: ${place}`)
      : []
  })
  expect(wrong).toEqual([])
})

test('every difference that is listed still exists', () => {
  const listed = [...newerReleases, ...onPurpose].map(({ why }) => why)
  expect(listed.filter((why) => !used.has(why))).toEqual([])
})
