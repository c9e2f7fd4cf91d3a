/** Finds what passes the syntax check, but probably breaks the application that reads it. */
import { faultAt, type Fault } from './problem.ts'
import { asTooDeep, isAppSettings, withLf, type Format } from './syntax.ts'

/** The first one, in a value that has passed the check. `fileName` still has its extension. */
export async function findMistake(
  value: Uint8Array,
  format: Format,
  fileName = '',
): Promise<Fault | undefined> {
  const text = withLf(new TextDecoder().decode(value))
  return conflictMarkerIn(text) ?? rejectedByReader(text, format, fileName).catch(asTooDeep)
}

/** A line of equals signs is not enough, because it also underlines headings. */
function conflictMarkerIn(text: string): Fault | undefined {
  const offset = text.search(/^(?:<{7}|>{7}) \S/m)
  return offset < 0 ? undefined : faultAt('conflict-marker', text, offset)
}

async function rejectedByReader(text: string, format: Format, fileName: string): Promise<Fault | undefined> {
  if (format === 'yaml') return (await import('./spring/yaml-dialect.ts')).rejectedBySpring(text)
  const isForDotnet = format.startsWith('json') && isAppSettings(fileName)
  return isForDotnet ? (await import('./json.ts')).duplicateSetting(text) : undefined
}

export const isBlank = (value: Uint8Array): boolean => !/\S/.test(new TextDecoder().decode(value))
