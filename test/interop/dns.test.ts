/** The catalog and the questions that Consul 1.22.5 was asked, and the same answers. */
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { DnsClient, type Question } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { differences, type Zone } from './differences.ts'
import { worlds } from './dns-worlds.ts'
import { pictureOf, titleOf, type Picture } from './picture.ts'
import { Folder, Program, startRegistry } from './program.ts'
import { questionsFor } from './questions.ts'
import { recordedAnswers } from './recorded.ts'

const net = await claimNet()

const seen = new Set<string>()

function expectedOf(theirs: Picture, question: Question, zone: Zone): Picture {
  return differences.reduce((picture, { why, ours }) => {
    const changed = ours(picture, question, zone)
    if (changed !== picture) seen.add(why)
    return changed
  }, theirs)
}

function bytesAllowed({ tcp, ednsBytes = 0 }: Question): number {
  return tcp ? 65_535 : Math.max(ednsBytes, 512)
}

describe.each(worlds)('with $title', ({ title, number, config, zone }) => {
  const folder = new Folder()
  const server = `${net}.${number}`
  const ours = new DnsClient(server)
  const { domain, alt_domain: alternative } = config
  const running: Program[] = []

  beforeAll(async () => {
    running.push(await startRegistry({ product: 'proconsul', host: server, config }, folder))
    // The leader may create the server's node before its agent has added all metadata.
    await eventually('the server has its metadata', async () => {
      return (await ours.ask({ name: `server-1.node.${domain}`, type: 'TXT' })).answers.length === 2
    })
  })
  afterAll(async () => {
    await Promise.all(running.map((program) => program.stop()))
    folder.remove()
  })

  test('every question is answered as Consul answers it', async () => {
    const recorded = recordedAnswers(title)
    const expected: Record<string, Picture> = {}
    const answered: Record<string, Picture> = {}
    for (const question of questionsFor(domain)) {
      const name = titleOf(question)
      const reply = await ours.ask(question)
      const picture = pictureOf(reply, question, domain)
      const allowed = (recorded.get(name) ?? []).map((theirs) => expectedOf(theirs, question, zone))
      answered[name] = picture
      // One of those that Consul gives, the first if none is ours.
      expected[name] = allowed.find((each) => isDeepStrictEqual(each, picture)) ?? (allowed[0] as Picture)
      expect(reply.bytes.length, name).toBeLessThanOrEqual(bytesAllowed(question))
    }
    expect(Object.keys(expected)).toHaveLength(recorded.size)
    expect(answered).toEqual(expected)
  })

  test('the alternative domain has everything that the main one has, and stays in it', async () => {
    // Those that are aliases lead to names that somebody wrote down, of whichever domain.
    const isOurs = /^(?!chain|inner|oninner).*\./
    const questions = questionsFor(domain).filter(({ name }) => name.endsWith(domain) && isOurs.test(name))
    for (const question of questions) {
      const other = { ...question, name: question.name.slice(0, -domain.length) + alternative }
      const expected = pictureOf(await ours.ask(question), question, domain)
      expect(pictureOf(await ours.ask(other), other, alternative), titleOf(other)).toEqual(expected)
    }
  })

  test('an agent in client mode answers like its server', async () => {
    const host = `${net}.1${number}`
    const file = folder.write('client.json', JSON.stringify(config))
    const args = ['agent', `-bind=${host}`, `-client=${host}`, '-node=client-1', `-retry-join=${server}`]
    const agent = new Program('proconsul', [
      ...args,
      `-data-dir=${folder.path}/client`,
      `-config-file=${file}`,
    ])
    running.push(agent)
    const client = new DnsClient(host)
    await agent.ready(
      async () => (await client.ask({ name: `web.service.${domain}`, type: 'A' })).answers.length > 0,
    )
    for (const question of questionsFor(domain)) {
      const expected = pictureOf(await ours.ask(question), question, domain)
      // It fails, as resolvers expect, while its server is too slow for it.
      const reply = await eventually(titleOf(question), async () => {
        const answer = await client.ask(question)
        return answer.code !== 2 && answer
      })
      expect(pictureOf(reply, question, domain), titleOf(question)).toEqual(expected)
    }
  })

  test('prepared queries support RFC 2782 names, as in newer versions', async () => {
    for (const name of ['plain', 'dot.ted']) {
      const short = { name: `${name}.query.${domain}`, type: 'SRV', tcp: true } as const
      const long = { ...short, name: `_${name}._tcp.query.${domain}` }
      const expected = pictureOf(await ours.ask(short), short, domain)
      expect(pictureOf(await ours.ask(long), long, domain)).toEqual(expected)
      expect(expected.answers.length).toBeGreaterThan(0)
    }
  })

  test('a datacenter may be followed by its own label, as in newer versions', async () => {
    for (const form of ['db.service.dc1', 'alpha.node.dc1', '_db._tcp.service.dc1']) {
      const short = { name: `${form}.${domain}`, type: 'ANY' } as const
      const long = { ...short, name: `${form}.dc.${domain}` }
      const expected = pictureOf(await ours.ask(short), short, domain)
      expect(pictureOf(await ours.ask(long), long, domain)).toEqual(expected)
    }
  })
})

test('every difference that is listed still exists', () => {
  expect(differences.map(({ why }) => why).filter((why) => !seen.has(why))).toEqual([])
})
