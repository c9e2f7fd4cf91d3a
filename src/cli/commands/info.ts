import { compareKeys } from '../../base/order.ts'
import { agentCommand } from '../command.ts'

export const info = agentCommand({
  purpose: "Prints the agent's internal state, for troubleshooting.",
  usage: '[flags]',
  examples: [['Print everything', '']],
  flags: {},
  errorPrefix: 'Error querying agent',
  async run({ api, cli }) {
    const { Stats } = await api.call('GET /v1/agent/self')
    for (const [section, facts] of sorted(Stats)) {
      const lines = sorted(facts).map(([name, value]) => `\t${name} = ${value}\n`)
      cli.print(`${section}:\n${lines.join('')}`)
    }
  },
})

function sorted<T>(record: Readonly<Record<string, T>>): [string, T][] {
  return Object.entries(record).sort(compareKeys)
}
