/**
 * Writes down what Consul answers: `CONSUL=FILE node test/compat/record.ts [NAME ...]`, with names of the
 * recordings below. Cases that have an answer keep it.
 */
import { Agent, withAccessControl } from './agents.ts'
import { aclCases, cases, placesOf, type Case } from './case.ts'
import { askCommands } from './mesh/commands.ts'
import { askWithTokens } from './mesh/rights.ts'
import { askOmissions, omissionSettings } from './omissions/ask.ts'
import type { Picture } from './picture.ts'
import { readRecording, writeRecording } from './recorded.ts'
import { askRights } from './rights.ts'
import { recordSelfDescription } from './self-description/cluster.ts'

const asking =
  (all: readonly Case[]) =>
  async (agent: Agent, recording: string): Promise<ReadonlyMap<string, Picture>> => {
    const known = readRecording<Picture>(recording)
    const answers = new Map<string, Picture>()
    for (const [asked, place] of placesOf(all)) {
      const picture = await agent.ask(asked)
      if (picture) answers.set(place, known.get(place) ?? picture)
    }
    return answers
  }

const recordings = [
  { name: 'cases', settings: [], ask: asking(cases) },
  { name: 'acl', settings: withAccessControl, ask: asking(aclCases) },
  { name: 'rights', settings: withAccessControl, ask: askRights },
  { name: 'mesh-rights', settings: withAccessControl, ask: askWithTokens },
  { name: 'omissions', settings: omissionSettings, ask: askOmissions },
  { name: 'mesh-commands', settings: [], ask: () => askCommands('consul') },
  { name: 'self-description', settings: [], ask: recordSelfDescription },
]

const names = recordings.map(({ name }) => name)
const wanted = process.argv.length > 2 ? process.argv.slice(2) : names
const unknown = wanted.find((name) => !names.includes(name))
if (unknown !== undefined) throw new Error(`there is no recording '${unknown}', only ${names.join(', ')}`)

for (const { name, settings, ask } of recordings.filter((each) => wanted.includes(each.name))) {
  const agent = new Agent('consul', settings)
  try {
    const release = await agent.ready()
    const recording = name === 'cases' ? release : `${release}-${name}`
    const answers = await ask(agent, recording)
    console.log(`${answers.size} answers of Consul ${release} are in ${writeRecording(recording, answers)}`)
  } finally {
    await agent.stop()
  }
}
