/** Responses can report a better status for the checks of a protected instance. The check output then begins with the real status. */

const prefix = 'Protected against mass failure, but '

export const maskedOutput = (status: string, output: string): string => `${prefix}${status}: ${output}`

/** For a check in a row of `/v1/health/service/:name`. */
export function realStatus(
  check: { readonly Status?: unknown; readonly Output?: unknown },
  isProtected: boolean,
): string {
  const { Status, Output } = check
  const isMasked =
    isProtected && Status !== 'critical' && typeof Output === 'string' && Output.startsWith(prefix)
  if (!isMasked) return String(Status)
  return Output.startsWith('warning', prefix.length) ? 'warning' : 'critical'
}
