/** How the commands name and print intentions. */
import type { Intention } from '../../../../sdk/src/gen/api.ts'
import { locate, type Located, type ResponseOf } from '../../../../sdk/src/transport/request.ts'
import { printable } from '../../../formats/printable.ts'
import { CliError } from '../../cli-error.ts'

type Described = Pick<Intention, 'SourceName' | 'DestinationName' | 'Action'> & {
  readonly Permissions?: readonly object[] | null
}

/** Such as `web => db (deny)`. */
export function summaryOf({ SourceName, DestinationName, Action, Permissions }: Described): string {
  const count = Permissions?.length ?? 0
  const detail = count === 0 ? (Action ?? '') : `${count} permission${count === 1 ? '' : 's'}`
  return printable(`${SourceName} => ${DestinationName} (${detail})`)
}

/** The request for an intention that the arguments name by its ID, or by source and destination. */
export function placeOf<Method extends 'GET' | 'PUT' | 'DELETE'>(
  method: Method,
  args: readonly string[],
): Located<ResponseOf<`${Method} /v1/connect/intentions/exact`>>
export function placeOf(method: 'GET' | 'PUT' | 'DELETE', args: readonly string[]): Located {
  const [first, destination, extra] = args
  if (first === undefined || extra !== undefined) {
    throw new CliError('command requires exactly 1 or 2 arguments: an ID, or source and destination')
  }
  if (destination === undefined)
    return locate(`${method} /v1/connect/intentions/{id}`, { path: { id: first } })
  return locate(`${method} /v1/connect/intentions/exact`, { query: { source: first, destination } })
}

/** Formats a time as in RFC 850, in the local time zone. An intention without a time gets Go's zero time. */
export function timeText(time: string | undefined): string {
  if (time === undefined) return 'Monday, 01-Jan-01 00:00:00 UTC'
  const two = '2-digit'
  const format = new Intl.DateTimeFormat('en-US', {
    weekday: 'long',
    day: two,
    month: 'short',
    year: two,
    hour: two,
    minute: two,
    second: two,
    hourCycle: 'h23',
    timeZoneName: 'short',
  })
  const parts = new Map(
    format.formatToParts(new Date(time)).map(({ type, value }) => [type as string, value]),
  )
  return 'weekday, day-month-year hour:minute:second timeZoneName'.replace(
    /\w+/g,
    (name) => parts.get(name) ?? '',
  )
}
