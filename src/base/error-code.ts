/** The error code in a reply, so that clients need not match error messages. */
import type { RegistryError } from './failure.ts'
import { UnconfirmedError } from './unconfirmed-error.ts'

const header = 'X-Proconsul-Error'
const leaderHeader = 'X-Consul-Knownleader'

export function codeHeader(error: Pick<RegistryError, 'code'>): Readonly<Record<string, string>> {
  return { [header]: error.code, ...(error instanceof UnconfirmedError && { [leaderHeader]: 'false' }) }
}

/** Whether a server gave this reply without a leader. */
export function isUnconfirmed({ headers }: { readonly headers: Readonly<Record<string, string>> }): boolean {
  return headers[leaderHeader] === 'false'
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
