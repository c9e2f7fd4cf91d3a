/**
 * What tokens may see and do: more than thirty of them ask the same, over HTTP and DNS. They get the status and the records that
 * Consul 1.22.5 gave.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Agent, withAccessControl, withThreads } from './agents.ts'
import { readRecording, recordedRelease } from './recorded.ts'
import { rulesOfTokens } from './rights-tokens.ts'
import { askRights, questions } from './rights.ts'
import { textOf, type Seen } from './seen.ts'

const recorded = readRecording<Seen>(`${recordedRelease}-rights`)
// With threads, where one token could get the answer of another.
const agent = new Agent('proconsul', [...withAccessControl, ...withThreads])
let answers: ReadonlyMap<string, Seen>

beforeAll(async () => {
  await agent.ready()
  answers = await askRights(agent)
})
afterAll(() => agent.stop())

test.each(Object.keys(rulesOfTokens))('%s', (token) => {
  const different = [...questions].flatMap(([{ line }, question]) => {
    const place = `${token} / ${question}`
    const theirs = recorded.get(place) ?? expect.unreachable(`not recorded: ${place}`)
    const [wanted, got] = [theirs, answers.get(place)].map(textOf)
    return wanted === got ? [] : `${line.slice(0, 110)}\n  Consul: ${wanted}\n  ours:   ${got}`
  })
  expect(different.join('\n')).toBe('')
})
