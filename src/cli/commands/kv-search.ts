import { finish, type StoredKey } from '../../key-plan/content.ts'
import { search, searchBytesMax } from '../../key-plan/search.ts'
import { clusterFlags } from '../agent-api.ts'
import { exit, keyCommand, prefixOf, refusal } from '../kv/report.ts'
import { listKeys } from '../kv/requests.ts'
import { earlierValues } from '../kv/versions.ts'

export const kvSearch = keyCommand({
  purpose: 'Prints the keys and line numbers where values contain a text.',
  usage: '[flags] TEXT [PREFIX]',
  exitCodes: { [exit.noMatch]: 'No value contains the text' },
  argumentCount: [1, 2],
  examples: [
    ['Find who still uses a database', '-show-values db-old.internal config'],
    ['Find a leaked password, also where it was overwritten', '-history hunter2'],
  ],
  flags: {
    history: { kind: 'boolean', help: 'Also search earlier versions, including those of deleted keys' },
    'ignore-case': { kind: 'boolean', help: 'Match upper and lower case alike' },
    'show-values': { kind: 'boolean', help: 'Print the matching lines, which may contain secrets' },
    stale: clusterFlags.stale,
  },
  async run(call) {
    const { flags, api, report } = call
    const [text = '', prefix = '/'] = call.args
    if (!/^[^\r\n]{1,4096}$/.test(text)) throw refusal('TEXT must be one line of 1 to 4096 characters')
    const { keys, isFiltered } = await listKeys(api, prefixOf(prefix), {}, searchBytesMax)
    const matchesIn = (values: readonly Pick<StoredKey, 'key' | 'value'>[], ReplacedBy?: number) =>
      finish(search(values, text, { ignoresCase: flags['ignore-case'] })).flatMap(({ key, lines }) =>
        lines.map((line) => ({
          Key: key,
          ReplacedBy,
          Line: line.number,
          Text: flags['show-values'] ? line.text : undefined,
        })),
      )
    const found = [matchesIn(keys)]
    const names = keys.map(({ key }) => key)
    if (flags.history)
      for await (const earlier of earlierValues(call, prefixOf(prefix), names))
        found.push(matchesIn([earlier], earlier.replacedBy))
    const matches = found.flat()
    report.show(
      { Matches: matches },
      matches.map(
        ({ Key, ReplacedBy, Line, Text }) =>
          `${Key}:${Line}${ReplacedBy ? ` (before change ${ReplacedBy})` : ''}${Text ? `: ${Text.replaceAll('\t', '    ')}` : ''}`,
      ),
    )
    if (isFiltered) report.warn(`ACLs may hide keys below ${prefix}, which were not searched.`)
    return matches.length > 0 ? exit.done : exit.noMatch
  },
})
