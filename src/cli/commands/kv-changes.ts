import type { KeyChangeSet } from '../../../sdk/src/gen/api.ts'
import { clusterFlags } from '../agent-api.ts'
import { exit, keyCommand, prefixOf } from '../kv/report.ts'
import { listChanges } from '../kv/requests.ts'

export const kvChanges = keyCommand({
  purpose: 'Lists who changed which keys below a prefix, newest first.',
  usage: '[flags] PREFIX',
  argumentCount: [1, 1],
  examples: [['List the last five changes', '-limit=5 config/shop']],
  flags: {
    limit: { kind: 'number', value: 'COUNT', help: 'How many changes to list (default 20)' },
    stale: clusterFlags.stale,
  },
  async run({ flags: { limit }, args: [prefix], api, cli, report }) {
    const changes = await listChanges(api, prefixOf(prefix), { limit })
    report.show({ Changes: changes }, changes.flatMap(linesOf))
    if (changes.length === 0) cli.printError('The servers keep no changes below this prefix.')
    return exit.done
  },
})

const signs = { created: '+', changed: '~', deleted: '-' } as const

function linesOf({ Index, Time, Author, Keys }: KeyChangeSet): string[] {
  const author = Author ? ` by ${Author.Description || 'token'} (${Author.AccessorID})` : ''
  return [`Change ${Index} at ${Time}${author}`, ...Keys.map(({ Key, Kind }) => `  ${signs[Kind]} ${Key}`)]
}
