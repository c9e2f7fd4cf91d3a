/** The requests of the authorization code flow. Errors quote only the error code from a response. */
import * as openid from 'openid-client'
import { RegistryError } from '../../../../base/failure.ts'
import { fetchWith } from '../../../../net/http/fetch.ts'
import { trusting } from '../../../../net/trust.ts'
import { authFailure, type AuthMethodContext } from '../auth-method.ts'
import type { Claims, IsWithheld } from '../claims.ts'
import { discover } from '../discovery.ts'
import { shownUrl } from '../fetch-json.ts'
import { oidcNotBeforeSkewMs } from '../jwt-rules.ts'
import { RemoteKeys } from '../remote-keys.ts'
import type { OidcSettings } from '../settings.ts'
import { clientAuthsOf } from './client-auth.ts'
import { withholdingOf, withUserInfo } from './granted.ts'
import type { Proofs } from './state.ts'

const timeoutMs = 10_000
const bodyBytesMax = 1_048_576
const endpoints = ['authorization_endpoint', 'token_endpoint', 'jwks_uri']

export interface Authorization extends Proofs {
  readonly redirectUri: string
}

/** The authorization code that the provider gave the browser, and the means to cancel its exchange. */
export interface Grant extends Authorization {
  readonly code: string
  /** Empty if the caller did not pass it on. */
  readonly issuer: string
  readonly signal: AbortSignal
}

export interface Disclosure {
  readonly claims: Claims
  readonly isWithheld: IsWithheld
}

export class Provider {
  readonly #settings: OidcSettings
  readonly #auths: ReadonlyMap<string, openid.ClientAuth>
  readonly #metadata: RemoteKeys<openid.ServerMetadata>

  /** Throws `api.failed`. */
  constructor(settings: OidcSettings, context: AuthMethodContext) {
    this.#settings = settings
    this.#auths = clientAuthsOf(settings)
    this.#metadata = new RemoteKeys(() => this.discover(), context)
  }

  async discover(): Promise<openid.ServerMetadata> {
    return (await discover(this.#settings, endpoints)) as openid.ServerMetadata
  }

  /** Returns the URL at which the browser logs in. */
  async authorizationUrl({ redirectUri, state, nonce, verifier }: Authorization): Promise<string> {
    const { OIDCScopes, OIDCACRValues, OIDCClientUsePKCE = true } = this.#settings
    const config = this.#configuration(await this.#metadata.current())
    const parameters = {
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...OIDCScopes])].join(' '),
      state,
      nonce,
      ...(OIDCACRValues.length > 0 && { acr_values: OIDCACRValues.join(' ') }),
      ...(OIDCClientUsePKCE && {
        code_challenge: await openid.calculatePKCECodeChallenge(verifier),
        code_challenge_method: 'S256',
      }),
    }
    try {
      return openid.buildAuthorizationUrl(config, parameters).href
    } catch (error) {
      throw explained('error using the login URL', error)
    }
  }

  /** `verify` checks the ID token's signature, which the library does not do. */
  async claimsFor(grant: Grant, verify: (idToken: string) => Promise<Claims>): Promise<Disclosure> {
    const metadata = await this.#metadata.current()
    const tokens = await this.#exchange(metadata, grant)
    const claims = await verify(tokens.id_token ?? '')
    const isWithheld = withholdingOf(this.#settings.OIDCScopes, tokens['granted'])
    if (metadata.userinfo_endpoint === undefined || this.#settings.OIDCDisableUserInfo)
      return { claims, isWithheld }
    const config = this.#configuration(metadata, grant)
    // Without these claims, a rule such as `"guests" not in list.groups` would admit too many users.
    const info = await openid
      .fetchUserInfo(config, tokens.access_token, String(claims['sub']))
      .catch((error: unknown) =>
        Promise.reject(authFailure(`error fetching the user info: ${reasonOf(error)}; ${userInfoRemedy}`)),
      )
    return { claims: withUserInfo(claims, info, this.#settings.ClaimMappings), isWithheld }
  }

  /** A provider does not announce how a given client must send its secret, so after a rejection the other method is tried. */
  async #exchange(metadata: openid.ServerMetadata, grant: Grant): Promise<openid.TokenEndpointResponse> {
    const { code, state, nonce, verifier, redirectUri, issuer } = grant
    const answer = new URL(redirectUri)
    // Consul's callback has no field for `iss`. The state already belongs to one issuer.
    answer.search = new URLSearchParams({ code, state, iss: issuer || metadata.issuer }).toString()
    const checks = {
      expectedState: state,
      expectedNonce: nonce,
      ...(this.#settings.OIDCClientUsePKCE !== false && { pkceCodeVerifier: verifier }),
    }
    const { token_endpoint_auth_methods_supported: announced = 'client_secret_basic' } = metadata
    const rank = (name: string): number => ([announced].flat().includes(name) ? 0 : 1)
    let refusal: unknown
    for (const [, auth] of [...this.#auths].toSorted(([a], [b]) => rank(a) - rank(b))) {
      try {
        return await openid.authorizationCodeGrant(this.#configuration(metadata, grant, auth), answer, checks)
      } catch (error) {
        refusal = error
        if (!refusesClient(error)) break
      }
    }
    throw explained('error exchanging the code', refusal)
  }

  #configuration(
    metadata: openid.ServerMetadata,
    grant?: Grant,
    auth?: openid.ClientAuth,
  ): openid.Configuration {
    const { OIDCClientID, OIDCDiscoveryURL } = this.#settings
    // `verify` checks the expiry without any tolerance.
    const client = { [openid.clockTolerance]: oidcNotBeforeSkewMs / 1_000 }
    const config = new openid.Configuration(metadata, OIDCClientID, client, auth)
    // An HTTPS issuer must use HTTPS for all of its endpoints.
    if (new URL(OIDCDiscoveryURL).protocol === 'http:') openid.allowInsecureRequests(config)
    if (grant) config[openid.customFetch] = this.#fetchFor(grant)
    return config
  }

  #fetchFor({ signal, redirectUri }: Grant): openid.CustomFetch {
    const tls = trusting(this.#settings.OIDCDiscoveryCACert || undefined)
    const send = fetchWith({ tls, timeoutMs, bodyBytesMax, signal })
    return async (url, request) => {
      const { body } = request
      const isExchange = body instanceof URLSearchParams
      // The library normalizes the address and drops its query, but providers compare it exactly.
      if (isExchange) body.set('redirect_uri', redirectUri)
      const response = await send(url, request).catch((error: Error) =>
        Promise.reject(authFailure(`no response from ${shownUrl(url)}: ${error.message}`)),
      )
      return isExchange && response.status === 200 ? onlyTokensOf(response) : response
    }
  }
}

/** The library would reject the response because of a malformed field that it does not need, such as `"refresh_token": null`. */
async function onlyTokensOf(response: Response): Promise<Response> {
  const json = (await response
    .clone()
    .json()
    .catch(() => null)) as Claims | null
  if (!json) return response
  const { access_token, id_token, token_type, scope } = json
  return Response.json({ access_token, id_token, token_type, granted: scope })
}

function refusesClient(error: unknown): boolean {
  if (error instanceof openid.WWWAuthenticateChallengeError) return true
  return (
    error instanceof openid.ResponseBodyError && (error.error === 'invalid_client' || error.status === 401)
  )
}

const clientRemedy = 'check OIDCClientID and its secret or key'

const userInfoRemedy = 'if the ID token has all claims that the rules need, set OIDCDisableUserInfo'

const remedies: ReadonlyMap<string, string> = new Map([
  ['invalid_client', clientRemedy],
  ['unauthorized_client', clientRemedy],
  ['invalid_grant', 'the code was already used, has expired or belongs to another login; log in again'],
])

const explained = (errorPrefix: string, error: unknown): Error =>
  authFailure(`${errorPrefix}: ${reasonOf(error)}`)

function reasonOf(error: unknown): string {
  if (error instanceof openid.ResponseBodyError) {
    const code = /^\w{1,64}$/.test(error.error) ? error.error : `status ${error.status}`
    return [`the provider returned ${code}`, remedies.get(code)].filter(Boolean).join('; ')
  }
  if (error instanceof openid.WWWAuthenticateChallengeError) {
    return `the provider returned status ${error.status}; ${clientRemedy}, and OIDCScopes`
  }
  const { cause, message } = error as Error
  if (cause instanceof Response) return `${message}, with status ${cause.status}`
  // The library's error messages describe the problem without quoting any values.
  const isDetail =
    cause instanceof RegistryError || (cause as Error | undefined)?.name === 'OperationProcessingError'
  return isDetail ? (cause as Error).message : message
}
