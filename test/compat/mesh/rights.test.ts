/** What tokens may see and do in the mesh: the status and the records that Consul 1.22.5 gave, or a listed difference. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Agent, withAccessControl } from '../agents.ts'
import type { Case } from '../case.ts'
import { readRecording, recordedRelease } from '../recorded.ts'
import { textOf, type Seen } from '../seen.ts'
import { asked, askWithTokens, meshTokens, placeOf } from './rights.ts'

interface RightsDifference {
  readonly why: string
  /** What ours shows, from what Consul shows. */
  ours(theirs: Seen, asked: Case, token: string): Seen
}

const writesWeb = /service(_prefix ""| "svc-web") \{ policy = "write"/

const differences: readonly RightsDifference[] = [
  {
    why: 'A leaf needs `service:write` at every request. Consul gives one that it has cached to any token.',
    ours: (theirs, { target }, token) =>
      target.includes('/leaf/') && !writesWeb.test(meshTokens[token] ?? '')
        ? { status: 403, records: [] }
        : theirs,
  },
  {
    why: 'A terminating gateway does not show the virtual IPs of its services.',
    ours: (theirs, { target }) =>
      target.endsWith('/connect/svc-bank')
        ? { ...theirs, records: theirs.records.filter((record) => record !== 'svc-bank') }
        : theirs,
  },
]

const recorded = readRecording<Seen>(`${recordedRelease}-mesh-rights`)
const agent = new Agent('proconsul', withAccessControl)
const used = new Set<string>()
let answers: ReadonlyMap<string, Seen>

beforeAll(async () => {
  await agent.ready()
  answers = await askWithTokens(agent)
})
afterAll(() => agent.stop())

test.each(Object.keys(meshTokens))('%s', (token) => {
  const different = asked.flatMap((each) => {
    const place = placeOf(token, each)
    const theirs = recorded.get(place) ?? expect.unreachable(`not recorded: ${place}`)
    const expected = differences.reduce((before, { why, ours }) => {
      const after = ours(before, each, token)
      if (textOf(after) !== textOf(before)) used.add(why)
      return after
    }, theirs)
    const [wanted, got] = [expected, answers.get(place)].map(textOf)
    return wanted === got ? [] : `${each.line.slice(0, 110)}\n  Consul: ${wanted}\n  ours:   ${got}`
  })
  expect(different.join('\n')).toBe('')
})

test('every difference that is listed still exists', () => {
  expect(differences.map(({ why }) => why).filter((why) => !used.has(why))).toEqual([])
})
