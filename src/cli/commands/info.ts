import { compareKeys } from '../../base/order.ts'
import { agentCommand } from '../command.ts'

type Stats = Readonly<Record<string, Readonly<Record<string, string>>>>

export const info = agentCommand({
  purpose: 'Prints internal state of the agent, for troubleshooting.',
  usage: '[flags]',
  examples: [['Print everything', '']],
  flags: {},
  trouble: 'Error querying agent',
  async run({ api, world }) {
    const { Stats } = await api.get<{ readonly Stats: Stats }>('/v1/agent/self')
    for (const [section, facts] of sorted(Stats)) {
      const lines = sorted(facts).map(([name, value]) => `\t${name} = ${value}\n`)
      world.print(`${section}:\n${lines.join('')}`)
    }
  },
})

function sorted<T>(record: Readonly<Record<string, T>>): [string, T][] {
  return Object.entries(record).sort(compareKeys)
}
