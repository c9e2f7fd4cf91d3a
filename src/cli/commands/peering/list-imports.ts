/** `services imported-services`. */
import type { Fields } from '../../../api/filter/fields.ts'
import { clusterFlags } from '../../agent-api.ts'
import { columns } from '../../columns.ts'
import { agentCommand } from '../../command.ts'
import { compileFilter } from './filter.ts'
import { formatFlag, wantsJson } from './flags.ts'
import { listImports } from './requests.ts'

export const importFields: Fields = { Service: { kind: 'text' }, SourcePeer: { kind: 'text' } }

export const importedFromAll = agentCommand({
  purpose: 'Lists the services of which a namespace has imported instances, each with its peer.',
  usage: '[flags]',
  examples: [
    ['See all imports', ''],
    ['See what prod sends', "-filter='SourcePeer == prod'"],
  ],
  flags: {
    filter: { kind: 'text', value: 'EXPRESSION', help: "Only services that match, e.g. 'Service == mail'" },
    ...formatFlag,
    ...clusterFlags,
  },
  errorPrefix: 'Error reading imported services',
  async run({ flags, api, cli }) {
    const isJson = wantsJson(flags)
    const filter = compileFilter(flags.filter, importFields)
    const all = (await listImports(api, cli)).filter((each) => filter.keep(each))
    if (isJson) return cli.print(`${JSON.stringify(all, undefined, 4)}\n`)
    if (all.length === 0) return cli.print('No imported services found\n')
    const rows = all.map(({ Service, SourcePeer }) => [Service, SourcePeer])
    cli.print(columns([['Service', 'Source Peer'], ...rows]))
  },
})
