/**
 * Every case, sent to a client agent of Consul 1.8.7 in front of one of our servers: the same answer as from such an agent in
 * front of a server of Consul, or a difference that is listed.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Agent, clientOf } from './agents.ts'
import { cases, type Case } from './case.ts'
import type { Difference } from './difference.ts'
import { onPurpose } from './on-purpose.ts'
import type { Picture } from './picture.ts'
import { recordedAnswers } from './recorded.ts'
import { isTooNew, leftOut, throughConsul, tooNewArea, tooNewHeading } from './through-consul.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-through-'))
/** A busy machine must not make nodes critical: sessions would end. */
const patient = ['-hcl=gossip_lan { suspicion_mult = 100 }']
const agents: Agent[] = []
const sent = cases.filter(({ area, heading }) => area !== tooNewArea && heading !== tooNewHeading)
const recorded = recordedAnswers(cases)
const answers = new Map<Case, { readonly theirs: Picture; readonly ours: Picture }>()

beforeAll(async () => {
  agents.push(new Agent('consul', patient), new Agent('proconsul', [...patient, '-accept-consul-agents']))
  await Promise.all(agents.map((agent) => agent.ready()))
  const clients = [
    clientOf('consul', join(folder, '1'), patient),
    clientOf('proconsul', join(folder, '2'), patient),
  ] as const
  agents.push(...clients)
  await Promise.all(clients.map((agent) => agent.ready()))
  for (const asked of sent) {
    const [theirs, ours] = await Promise.all(clients.map((client) => client.ask(asked)))
    if (theirs && ours) answers.set(asked, { theirs, ours })
  }
})
afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.stop()))
  rmSync(folder, { recursive: true })
})

/** How an agent introduces the error of a server. */
const introduction = 'rpc error making call: '

/** An agent lists the unknown keys of an entry in another order each time. */
const withSortedFaults = (text: string): string =>
  text.includes('invalid config key') ? text.split('\n').toSorted().join('\n') : text

/** Without that, and with the list of members in the same order. */
function comparable(picture: Picture, { target }: Case): Picture {
  const { body } = picture
  if (typeof body === 'string')
    return { ...picture, body: withSortedFaults(body.replaceAll(introduction, '')) }
  if (!target.startsWith('/v1/agent/members') || !Array.isArray(body)) return picture
  return { ...picture, body: body.toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1)) }
}

/** An agent changes some of what its servers answer. So only differences that explain something count. */
function changed(theirs: Picture, ours: Picture, asked: Case): Picture {
  const all: readonly Difference[] = [...onPurpose, ...throughConsul]
  return all.reduce((before, { ours: change }) => {
    const after = change(before, asked)
    return distance(after, ours) < distance(before, ours) ? after : before
  }, theirs)
}

/** Our servers answer as those of 1.22.5, which was asked without an agent in front of it. */
function explained(theirs: Picture, ours: Picture, asked: Case): Picture {
  const expected = changed(theirs, ours, asked)
  const newer = recorded.get(asked)
  if (!newer || distance(expected, ours) === 0) return expected
  const fromNewer = changed({ ...newer, headers: ours.headers }, ours, asked)
  return distance(fromNewer, ours) === 0 ? fromNewer : expected
}

/** The number of places in which two values differ. */
function distance(one: unknown, other: unknown): number {
  if (isDeepStrictEqual(one, other)) return 0
  if (one instanceof RegExp && typeof other === 'string') return one.test(other) ? 0 : 1
  if (typeof one !== 'object' || typeof other !== 'object' || !one || !other) return 1
  const names = new Set([...Object.keys(one), ...Object.keys(other)])
  const [a, b] = [one as Record<string, unknown>, other as Record<string, unknown>]
  return [...names].reduce((sum, name) => sum + distance(a[name], b[name]), 0)
}

const compared = sent.filter(
  ({ until, line }) => until === undefined && !leftOut.has(line) && !isTooNew.test(line),
)

describe.each([...Map.groupBy(compared, ({ area }) => area)])('%s', (_, ofArea) => {
  test.each(ofArea.map((asked) => [asked.line.slice(0, 160), asked] as const))('%s', (_, asked) => {
    const { theirs, ours } = answers.get(asked) ?? expect.unreachable()
    const seen = comparable(ours, asked)
    const { body, ...head } = explained(comparable(theirs, asked), seen, asked)
    expect(seen).toEqual({ ...head, body: body instanceof RegExp ? expect.stringMatching(body) : body })
  })
})
