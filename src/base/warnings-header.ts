/** The warnings of a successful write. They travel in a header, so that the body stays Consul's. */

export const warningsHeader = 'X-Proconsul-Warnings'

/** Reverse proxies often take 4 kB for all response headers. */
const bytesMax = 2_900
const lengthMax = 450

function asciiJson(value: unknown): string {
  return JSON.stringify(value).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

/** A JSON list of texts. Its last one counts those that did not fit. */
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

/** Takes the value of the header. Anything but such a list counts as no warnings. */
export function warningsIn(value: unknown): readonly string[] {
  try {
    const json: unknown = JSON.parse(String(value))
    return Array.isArray(json) ? json.filter((each) => typeof each === 'string') : []
  } catch {
    return []
  }
}
