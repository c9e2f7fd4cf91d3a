/**
 * Writes down what Consul answers: `CONSUL=FILE node scripts/run.mjs test/compat/record.ts`. Cases that have an answer keep it.
 */
import { Agent } from './agents.ts'
import { cases, placesOf } from './case.ts'
import { askCommands } from './mesh/commands.ts'
import { askWithTokens, withAccessControl } from './mesh/rights.ts'
import type { Picture } from './picture.ts'
import { readRecording, writeRecording } from './recorded.ts'

async function askCases(agent: Agent, release: string): Promise<ReadonlyMap<string, Picture>> {
  const known = readRecording<Picture>(release)
  const answers = new Map<string, Picture>()
  for (const [asked, place] of placesOf(cases)) {
    const picture = await agent.ask(asked)
    if (picture) answers.set(place, known.get(place) ?? picture)
  }
  return answers
}

const recordings = [
  { suffix: '', settings: [], ask: askCases },
  { suffix: '-mesh-rights', settings: withAccessControl, ask: askWithTokens },
  { suffix: '-mesh-commands', settings: [], ask: () => askCommands('consul') },
]

for (const { suffix, settings, ask } of recordings) {
  const agent = new Agent('consul', settings)
  try {
    const release = await agent.ready()
    const answers = await ask(agent, release)
    console.log(
      `${answers.size} answers of Consul ${release} are in ${writeRecording(release + suffix, answers)}`,
    )
  } finally {
    await agent.stop()
  }
}
