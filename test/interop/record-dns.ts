/** Writes down what Consul answers over DNS, for `dns.test.ts`: `CONSUL=FILE node test/interop/record-dns.ts`. */
import { writeFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { DnsClient } from '../support/dns-client.ts'
import { claimNet } from '../support/loopback-net.ts'
import { registrations } from './catalog.ts'
import { worlds, type World } from './dns-worlds.ts'
import { pictureOf, titleOf, type Picture } from './picture.ts'
import { Folder, startRegistry } from './program.ts'
import { questionsFor } from './questions.ts'
import { recordedAnswers, recordingFile, type Recorded } from './recorded.ts'

/** Consul leaves some records to chance, so one answer does not show all that it may say. */
const repeats = 20

/**
 * Criteo's build refuses these names of services, which Consul accepts. So they are not registered, and the questions
 * about them keep the answers in the file, which are those of Consul 1.21.4.
 */
const refusedNames: ReadonlySet<string> = new Set(['under_score', 'dot.ted'])
const isAboutRefusedName = /^(under_score|dot\.ted)\.service\.|^_under_score\._/
const instances = registrations.filter(({ Service }) => !refusedNames.has(Service?.Service ?? ''))

async function askAll(host: string, { title, config: { domain } }: World): Promise<Recorded[]> {
  const client = new DnsClient(host)
  const earlier = recordedAnswers(title)
  const answers: Recorded[] = []
  for (const question of questionsFor(domain)) {
    const place = { world: title, question: titleOf(question) }
    if (isAboutRefusedName.test(question.name)) {
      answers.push({ ...place, pictures: earlier.get(place.question) ?? [] })
      continue
    }
    const distinct = new Map<string, Picture>()
    for (let asked = 0; asked < repeats; asked++) {
      const picture = pictureOf(await client.ask(question), question, domain)
      distinct.set(JSON.stringify(picture), picture)
    }
    answers.push({ ...place, pictures: [...distinct.values()] })
  }
  return answers
}

const net = await claimNet()
const folder = new Folder()
const all: Recorded[] = []
try {
  for (const world of worlds) {
    const host = `${net}.${world.number}`
    const consul = await startRegistry({ product: 'consul', host, config: world.config, instances }, folder)
    all.push(...(await askAll(host, world).finally(() => consul.stop())))
  }
} finally {
  folder.remove()
}
writeFileSync(recordingFile, gzipSync(all.map((each) => `${JSON.stringify(each)}\n`).join(''), { level: 9 }))
console.log(`${all.length} answers are in ${recordingFile}`)
