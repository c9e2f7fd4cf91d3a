/** Fetches an OIDC issuer's discovery document. */
import { authFailure } from './auth-method.ts'
import { fetchJson, shownUrl } from './fetch-json.ts'

export type IssuerMetadata = Readonly<Record<string, unknown>>

export const isWebUrl = (url: unknown): boolean =>
  typeof url === 'string' && /^https?:$/.test(URL.parse(url)?.protocol ?? '')

/** Rejects with `api.failed`, including when one of the `endpoints` is missing. */
export async function discover(
  { OIDCDiscoveryURL: address, OIDCDiscoveryCACert: ca }: Issuer,
  endpoints: readonly string[],
): Promise<IssuerMetadata> {
  const url = `${address.replace(/\/$/, '')}/.well-known/openid-configuration`
  const found = ((await fetchJson({ url, ca })) ?? {}) as IssuerMetadata
  const issuer = `the issuer at ${shownUrl(address)}`
  if (found['issuer'] !== address) {
    // Errors never quote the response, so an issuer name is shown only if it can be derived from the URL.
    const plain = shownUrl(address).replace(/\/$/, '')
    const name = [plain, `${plain}/`].find((each) => each === found['issuer'])
    const remedy = name ?? 'the "issuer" in its .well-known/openid-configuration'
    throw authFailure(`${issuer} reports a different name; use ${remedy} as OIDCDiscoveryURL`)
  }
  const missing = endpoints.find((name) => !isWebUrl(found[name]))
  if (missing !== undefined) throw authFailure(`${issuer} has no ${missing}`)
  return found
}

interface Issuer {
  readonly OIDCDiscoveryURL: string
  readonly OIDCDiscoveryCACert: string
}
