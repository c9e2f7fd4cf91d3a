/** The error code in a reply, so that programs need not compare error texts. */
import type { RegistryError } from './failure.ts'

const header = 'X-Proconsul-Error'

export function codeHeader({ code }: Pick<RegistryError, 'code'>): Readonly<Record<string, string>> {
  return { [header]: code }
}

/**
 * Returns undefined if the reply reports no failure. Later releases
 * may send codes that this one does not know.
 */
export function codeOf({
  headers,
}: {
  readonly headers: Readonly<Record<string, string>>
}): string | undefined {
  return headers[header]
}
