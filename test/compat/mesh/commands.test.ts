/** The commands of the mesh print what those of Consul 1.22.5 printed, and end with the same code. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Agent } from '../agents.ts'
import { readRecording, recordedRelease } from '../recorded.ts'
import { askCommands, commandLines, type Said } from './commands.ts'

const recorded = readRecording<Said>(`${recordedRelease}-mesh-commands`)
const agent = new Agent('proconsul')
let answers: ReadonlyMap<string, Said>

beforeAll(async () => {
  await agent.ready()
  answers = await askCommands('proconsul')
})
afterAll(() => agent.stop())

test.each(commandLines)('%s', (line) => {
  expect(answers.get(line)).toEqual(recorded.get(line) ?? 'a recorded answer')
})
