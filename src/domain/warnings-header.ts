/** The warnings of a successful write. They are sent in a header, so that the body remains compatible with Consul. */

export const warningsHeader = 'X-Proconsul-Warnings'

/** Reverse proxies often limit response headers to 4 kB in total. */
const bytesMax = 2_900
const lengthMax = 450

function asciiJson(value: unknown): string {
  return JSON.stringify(value).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

/** A JSON array of strings. If some warnings do not fit, the last item reports how many. */
export function warningsHeaders(warnings: readonly string[]): Readonly<Record<string, string>> {
  if (warnings.length === 0) return {}
  const shown: string[] = []
  for (const warning of warnings) {
    const text = warning.length > lengthMax ? `${warning.slice(0, lengthMax).toWellFormed()}…` : warning
    if (asciiJson([...shown, text]).length > bytesMax) break
    shown.push(text)
  }
  const left = warnings.length - shown.length
  return { [warningsHeader]: asciiJson(left > 0 ? [...shown, `and ${left} more warnings`] : shown) }
}

/** Parses the header value. Anything but an array of strings counts as no warnings. */
export function warningsIn(value: unknown): readonly string[] {
  try {
    const json: unknown = JSON.parse(String(value))
    return Array.isArray(json) ? json.filter((each) => typeof each === 'string') : []
  } catch {
    return []
  }
}
