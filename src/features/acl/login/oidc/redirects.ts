/** Validates the redirect URIs to which a provider may send the browser back. Pure. */
import { badRequest } from '../../../../base/failure.ts'
import { authFailure } from '../auth-method.ts'

/** The CLI listens on any free loopback port (RFC 8252). */
const withoutLocalPort = (address: string): string =>
  address.replace(/^(https?:\/\/(?:localhost|127\.0\.0\.1|\[::1\])):\d{1,5}(?=[/?]|$)/, '$1')

/** Throws `api.failed`. */
export function checkAllowedRedirects(allowed: readonly string[]): void {
  if (allowed.length === 0) {
    throw authFailure(`'AllowedRedirectURIs' must be set for type "oidc"`)
  }
  const unfit = allowed.find((address) => !URL.canParse(address) || address.includes('#'))
  if (unfit === undefined) return
  throw authFailure(
    `Invalid AllowedRedirectURIs provided: ${JSON.stringify(unfit)}; use absolute URLs such as http://localhost:8550/oidc/callback`,
  )
}

/** Throws `api.bad-request`. */
export function requireAllowedRedirect(address: string, allowed: readonly string[]): void {
  if (address === '') throw badRequest('Missing RedirectURI')
  if (URL.canParse(address) && allowed.map(withoutLocalPort).includes(withoutLocalPort(address))) return
  throw badRequest(
    `unauthorized redirect_uri: ${JSON.stringify(address.slice(0, 200))}; add it to AllowedRedirectURIs of the auth method, and to the client at the provider`,
  )
}
