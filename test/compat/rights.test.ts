/**
 * What tokens may see and do: more than thirty of them ask Consul 1.8.7 and ours the same, over HTTP and DNS. Both must give
 * the same status and show the same records, or a difference is written down with its reason.
 */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { DnsClient } from '../support/dns-client.ts'
import { Agent, hosts } from './agents.ts'
import { readCases, type Case } from './case.ts'
import { rightsDifferences } from './rights-differences.ts'
import { rulesOfTokens } from './rights-tokens.ts'
import { seenIn, type Seen } from './seen.ts'

const management = '11111111-2222-3333-4444-555555555555'
const settings = [
  '-hcl=disable_update_check = true',
  `-hcl=acl { enabled = true default_policy = "deny" tokens { master = "${management}" default = "${management}" agent = "${management}" } }`,
]
const cases = readCases(join(import.meta.dirname, 'rights-cases.txt'))
const [seed, once] = ['Seed', 'Once'].map((heading) => cases.filter((asked) => asked.heading === heading))
const asked = cases.filter(({ heading }) => heading !== 'Seed' && heading !== 'Once')
const names = [
  'svc-web.service',
  'tag-web-b.svc-web.service',
  'svc-db.service',
  'node-a.node',
  'node-b.node',
  'query-web.query',
]
const [consul, proconsul] = [new Agent('consul', settings), new Agent('proconsul', settings)]
const agents = [consul, proconsul] as const

const as = (secret: string, each: Case): Case => ({ ...each, header: ['X-Consul-Token', secret] })

async function everywhere(each: Case): Promise<readonly Seen[]> {
  const pictures = await Promise.all(agents.map((agent) => agent.ask(each)))
  return pictures.map((picture) => (picture ? seenIn(picture) : { status: 0, records: [] }))
}

async function namesSeen(host: string): Promise<readonly string[]> {
  const client = new DnsClient(host)
  const replies = names.map(async (name) => {
    const { answers } = await client.ask({ name: `${name}.consul`, type: 'A' })
    return `${name}: ${answers
      .map(({ data }) => data)
      .toSorted()
      .join()}`
  })
  return Promise.all(replies)
}

beforeAll(async () => {
  await Promise.all(agents.map((agent) => agent.ready()))
  for (const each of [...(seed ?? []), ...(once ?? [])]) await everywhere(as(management, each))
})
afterAll(() => Promise.all(agents.map((agent) => agent.stop())))

let count = 0
const used = new Set<string>()

test.each(Object.entries(rulesOfTokens))('%s', async (name, rules) => {
  const secret = `22222222-0000-4000-8000-${String(++count).padStart(12, '0')}`
  const write = (target: string, body: object) =>
    everywhere(as(management, { ...(cases[0] as Case), method: 'PUT', target, body: JSON.stringify(body) }))
  await write('/v1/acl/policy', { Name: `p${count}`, Rules: rules })
  await write('/v1/acl/token', { SecretID: secret, Policies: [{ Name: `p${count}` }] })
  const different: string[] = []
  for (const each of asked) {
    const [theirs, ours] = (await everywhere(as(secret, each))) as [Seen, Seen]
    const expected = rightsDifferences.reduce((before, { why, ours: change }) => {
      const after = change(before, each, name)
      if (after !== before) used.add(why)
      return after
    }, theirs)
    const [wanted, got] = [expected, ours].map((seen) => `${seen.status} ${seen.records.join(' ')}`)
    if (wanted !== got) different.push(`${each.line.slice(0, 110)}\n  Consul: ${wanted}\n  ours:   ${got}`)
  }
  expect(different.join('\n')).toBe('')
  await write('/v1/agent/token/default', { Token: secret })
  const [theirNames, ourNames] = await Promise.all([namesSeen(hosts.consul), namesSeen(hosts.proconsul)])
  expect(ourNames).toEqual(theirNames)
  for (const each of seed ?? []) await everywhere(as(management, each))
})

test('every difference that is listed still exists', () => {
  expect(rightsDifferences.map(({ why }) => why).filter((why) => !used.has(why))).toEqual([])
})
