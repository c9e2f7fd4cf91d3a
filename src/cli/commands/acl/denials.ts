/** `acl denials`: who was refused what, and the command that would grant it. */
import type { Denial } from '../../../../sdk/src/gen/api.ts'
import type { ApiResponse } from '../../../api/client/client.ts'
import { formatDurationMs } from '../../../base/duration.ts'
import { anonymousAccessorId, unknownAccessorId } from '../../../base/failure.ts'
import { printable } from '../../../formats/printable.ts'
import { columns } from '../../columns.ts'
import { wholeId } from './ids.ts'
import { recordCommand } from './record-command.ts'

export const denials = recordCommand({
  purpose:
    'Prints the requests that ACLs refused or left empty in the last 24 hours, and the commands that would allow them.',
  usage: '[flags]',
  examples: [
    ['Of one token', '-accessor-id=4be56c77'],
    ['The recent ones on one host', '-node=web-1 -since=10m'],
  ],
  flags: {
    'accessor-id': {
      kind: 'text',
      value: 'ID',
      help: 'Only those of this token, of anonymous, or of unknown tokens',
    },
    node: { kind: 'text', value: 'NAME', help: 'Only those seen on this host' },
    since: { kind: 'text', value: 'DURATION', help: 'Only those seen within this time, e.g. 10m' },
  },
  errorPrefix: 'Error listing denials',
  async find({ flags: { 'accessor-id': id, node, since }, api }) {
    const accessor = id && id !== unknownAccessorId ? await wholeId(api, 'token', id) : id
    const { json, headers } = await api.send('GET /v1/internal/acl/denials', {
      query: { accessor, node, since },
    })
    return { rows: json(), footer: coverage(headers) }
  },
  text: ({ rows, footer }) => `${rows.length === 0 ? 'No denials.' : table(rows)}\n${footer}`,
  json({ rows, footer }, cli) {
    cli.printError(footer)
    return rows
  },
})

function table(found: readonly Denial[]): string {
  const rows = found.map((row) => [
    age(row.LastSeen),
    row.Count,
    tokenText(row),
    row.Hosts.join(', '),
    row.Result === 'trial' ? 'allowed (trial)' : row.Result,
    missingText(row),
  ])
  const [head = '', ...lines] = columns([
    ['Last', 'Count', 'Token', 'Host', 'Result', 'Missing'],
    ...rows,
  ]).split('\n')
  const withCommands = found.map(
    ({ Command }, at) => `${lines[at]}${Command ? `\n  ${printable(Command)}` : ''}`,
  )
  return [head, ...withCommands].join('\n')
}

/** In its largest unit. */
function age(time: string): string {
  const seconds = Math.max(0, Math.round((Date.now() - Date.parse(time)) / 1_000))
  return /^\d+[hms]/.exec(formatDurationMs(seconds * 1_000))?.[0] ?? ''
}

const descriptionLengthMax = 24

function tokenText({ AccessorID, Description }: Denial): string {
  if (AccessorID === anonymousAccessorId) return 'anonymous'
  if (AccessorID === unknownAccessorId) return 'unknown token'
  const id = AccessorID.replace(/^([\da-f]{8})-[\da-f-]{27}$/, '$1')
  if (!Description) return id
  const isLong = Description.length > descriptionLengthMax
  return `${id} (${isLong ? `${Description.slice(0, descriptionLengthMax - 1)}…` : Description})`
}

function missingText({ Resource, Access, Segment = '', Namespace, Prefix, Hidden }: Denial): string {
  if (Resource === '') return ''
  const name = Hidden ? ` ${Segment}` : Segment === '' && !Prefix ? '' : ` ${JSON.stringify(Segment)}`
  return `${Resource}${Prefix ? '_prefix' : ''}:${Access}${name}${Namespace ? ` in ${Namespace}` : ''}`
}

function coverage(headers: ApiResponse['headers']): string {
  const header = (name: string): string => headers[`x-proconsul-${name}`]?.toString() ?? ''
  const answered = Number(header('servers-answered'))
  const missing = header('servers-missing').split(',').filter(Boolean).map(decodeURIComponent)
  const dropped = Number(header('denials-dropped'))
  const sentences = [
    `${answered} of ${answered + missing.length} servers answered.`,
    missing.length > 0 && `The denials of ${missing.join(', ')} are missing, because there was no answer.`,
    `Records begin ${age(header('denials-since'))} ago.`,
    dropped > 0 && `${dropped} older rows were dropped to make room.`,
  ]
  return printable(sentences.filter(Boolean).join(' '))
}
