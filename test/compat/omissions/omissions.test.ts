/** Whatever a write leaves out, it stores what Consul 1.22.5 stored, or the difference is written down with its reason. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Agent } from '../agents.ts'
import { readRecording, recordedRelease } from '../recorded.ts'
import {
  absent,
  askOmissions,
  completePlace,
  omissionSettings,
  subjects,
  wholeOutcome,
  type Outcome,
} from './ask.ts'
import { differences } from './differences.ts'

const recorded = readRecording<Outcome>(`${recordedRelease}-omissions`)
let agent: Agent
let outcomes: ReadonlyMap<string, Outcome>
let found: readonly string[]

function differencesAt(place: string): string[] {
  const [theirs, ours] = [wholeOutcome(recorded, place), wholeOutcome(outcomes, place)]
  if (!theirs || !ours) return [`${place}: not recorded; see test/compat/DESIGN.md`]
  const differs = (path: string): boolean => (theirs[path] ?? absent) !== (ours[path] ?? absent)
  const paths = differs('write status')
    ? ['write status']
    : Object.keys({ ...theirs, ...ours }).filter(differs)
  return paths.map((path) => `${place}: ${path}: ${theirs[path] ?? absent} -> ${ours[path] ?? absent}`)
}

beforeAll(async () => {
  agent = new Agent('proconsul', omissionSettings)
  await agent.ready()
  outcomes = await askOmissions(agent)
  found = [...outcomes.keys()].flatMap(differencesAt)
}, 300_000)
afterAll(() => agent.stop())

test.each(subjects.map(({ name }) => name))('%s', (name) => {
  const own = found.filter((line) => line.startsWith(`${name} / `))
  expect(own.filter((line) => !differences.some(({ where }) => where.test(line)))).toEqual([])
})

test('Consul accepts the complete requests, but for those that must not have an effect', () => {
  const refused = subjects.filter(({ name }) => recorded.get(completePlace(name))?.['write status'] !== '200')
  expect(refused.map(({ name }) => name)).toEqual([
    'txn KV check-not-exists',
    'removal of a peer',
    'transfer of leadership',
  ])
})

test('every recorded case was sent', () => {
  expect([...recorded.keys()].filter((place) => !outcomes.has(place))).toEqual([])
})

test('every difference that is listed still exists', () => {
  expect(differences.filter(({ where }) => !found.some((line) => where.test(line)))).toEqual([])
})
