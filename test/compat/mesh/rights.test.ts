/** What tokens may see and do in the mesh: the status and the records that Consul 1.21.4 gave, or a listed difference. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Agent } from '../agents.ts'
import { readRecording, recordedRelease } from '../recorded.ts'
import type { RightsDifference } from '../rights-differences.ts'
import type { Seen } from '../seen.ts'
import { asked, askWithTokens, meshTokens, placeOf, withAccessControl } from './rights.ts'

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

const text = (seen: Seen | undefined): string => `${seen?.status} ${seen?.records.join(' ')}`

test.each(Object.keys(meshTokens))('%s', (token) => {
  const different = asked.flatMap((each) => {
    const place = placeOf(token, each)
    const theirs = recorded.get(place) ?? expect.unreachable(`not recorded: ${place}`)
    const expected = differences.reduce((before, { why, ours }) => {
      const after = ours(before, each, token)
      if (text(after) !== text(before)) used.add(why)
      return after
    }, theirs)
    const [wanted, got] = [expected, answers.get(place)].map(text)
    return wanted === got ? [] : `${each.line.slice(0, 110)}\n  Consul: ${wanted}\n  ours:   ${got}`
  })
  expect(different.join('\n')).toBe('')
})

test('every difference that is listed still exists', () => {
  expect(differences.map(({ why }) => why).filter((why) => !used.has(why))).toEqual([])
})
