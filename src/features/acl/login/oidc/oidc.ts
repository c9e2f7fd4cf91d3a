/** The `oidc` auth method: users log in at an identity provider with their browser. Claims and rules work as for `jwt`. */
import type { Logger } from '../../../../base/logger.ts'
import type { AuthMethodData } from '../../../../state/access.ts'
import { authFailure, readConfig } from '../auth-method.ts'
import type { AuthMethod, AuthMethodContext, VerifiedIdentity } from '../auth-method.ts'
import { JwtAuth } from '../jwt.ts'
import { readOidcSettings, type OidcSettings } from '../settings.ts'
import { Callbacks, type Sender } from './callbacks.ts'
import { describeClaims, nameOf } from './person.ts'
import { Provider } from './provider.ts'
import { checkAllowedRedirects, requireAllowedRedirect } from './redirects.ts'
import {
  openState,
  requireUnused,
  sealState,
  type PendingLogin,
  type Requester,
  type Tokens,
} from './state.ts'

export interface Callback extends Requester, Sender {
  readonly state: string
  readonly code: string
  readonly issuer: string
  readonly tokens: Tokens
}

export interface FinishedLogin extends Pick<PendingLogin, 'accessorId' | 'note'> {
  readonly identity: VerifiedIdentity
  readonly person: string
  /** A summary of the received claims, shown to the user. */
  readonly summary: string
}

export class OidcAuth implements AuthMethod {
  readonly fields: AuthMethod['fields']
  readonly fieldNames: readonly string[]
  readonly variableNames: readonly string[]
  readonly #settings: OidcSettings
  readonly #jwt: JwtAuth
  readonly #provider: Provider
  readonly #callbacks = new Callbacks()
  /** The secret that encrypts the `state` parameter. Every server can derive it. */
  readonly #secret: string
  readonly #log: Logger

  /** Throws `api.failed`. */
  constructor({ config, salt = '' }: Pick<AuthMethodData, 'config' | 'salt'>, context: AuthMethodContext) {
    const settings = readConfig(config, readOidcSettings)
    const missing = (['OIDCDiscoveryURL', 'OIDCClientID'] as const).find((name) => settings[name] === '')
    if (missing) throw authFailure(`'${missing}' must be set for type "oidc"`)
    checkAllowedRedirects(settings.AllowedRedirectURIs)
    this.#settings = settings
    this.#jwt = new JwtAuth(idTokenSettings(settings), context)
    this.#provider = new Provider(settings, context)
    this.#secret = [salt, settings.OIDCClientSecret, settings.OIDCClientAssertion?.PrivateKey.PemKey].join(
      '\n',
    )
    this.#log = context.log
    this.fields = this.#jwt.fields
    this.fieldNames = this.#jwt.fieldNames
    this.variableNames = this.#jwt.variableNames
  }

  async check(): Promise<void> {
    try {
      await this.#provider.discover()
    } catch (error) {
      throw authFailure(`error checking OIDCDiscoveryURL: ${(error as Error).message}`)
    }
  }

  /** An ID token alone does not prove that the login began here, and it lacks the user info claims. */
  login(): Promise<never> {
    const remedy = "use 'proconsul login -type=oidc', or an auth method of type jwt"
    return Promise.reject(
      authFailure(`an auth method of type oidc does not accept a bearer token; ${remedy}`),
    )
  }

  /** Resolves with the URL that the browser must open. */
  begin(login: PendingLogin, requester: Requester): Promise<string> {
    const { redirectUri } = login
    requireAllowedRedirect(redirectUri, this.#settings.AllowedRedirectURIs)
    return this.#provider.authorizationUrl({ redirectUri, ...sealState(this.#secret, login, requester) })
  }

  async finish(callback: Callback): Promise<FinishedLogin> {
    const { code, issuer } = callback
    const pending = openState(this.#secret, callback.state, callback)
    const { accessorId, note } = pending
    requireUnused(pending, callback.tokens)
    const { claims, isWithheld } = await this.#callbacks.once(accessorId, callback, (signal) =>
      this.#provider.claimsFor({ ...pending, code, issuer, signal }, (token) => this.#jwt.verified(token)),
    )
    // Another leader may have finished this login while we waited for the provider.
    requireUnused(pending, callback.tokens)
    if (this.#settings.VerboseOIDCLogging)
      this.#log.info('the claims of a login', { claims: JSON.stringify(claims) })
    const identity = this.#jwt.identityOf(claims, isWithheld)
    const summary = describeClaims(claims, identity, this.#settings)
    return { accessorId, note, identity, person: nameOf(claims, identity), summary }
  }
}

function idTokenSettings(settings: OidcSettings): AuthMethodData['config'] {
  const { OIDCDiscoveryURL, OIDCDiscoveryCACert, JWTSupportedAlgs, BoundAudiences } = settings
  const { ClaimMappings, ListClaimMappings } = settings
  return {
    OIDCDiscoveryURL,
    OIDCDiscoveryCACert,
    JWTSupportedAlgs,
    BoundAudiences,
    ClaimMappings,
    ListClaimMappings,
  }
}
