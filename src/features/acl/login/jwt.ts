/** Verifies JWTs from any issuer, using static keys, a JWKS, or keys found through OIDC discovery. */
import { createPublicKey, type KeyObject } from 'node:crypto'
import { createLocalJWKSet, type JSONWebKeySet } from 'jose'
import { authFailure, readConfig } from './auth-method.ts'
import type { AuthMethod, AuthMethodContext, VerifiedIdentity } from './auth-method.ts'
import { listValues, singleValues, withheldNames, type Claims, type IsWithheld } from './claims.ts'
import { discover, isWebUrl } from './discovery.ts'
import { fetchJson, shownUrl } from './fetch-json.ts'
import { checkAudience, checkOidcTimes, checkTimes, isIssuer, type Leeways } from './jwt-rules.ts'
import { readKeySet, rsaBitsMin, shortKeyFault, unverified, verifySignature } from './jwt-signature.ts'
import type { KeySet } from './jwt-signature.ts'
import { RemoteKeys } from './remote-keys.ts'
import { jwtFields } from './selector.ts'
import { readJwtSettings, type JwtSettings } from './settings.ts'

/** All are asymmetric, so verifying a token does not allow issuing one. */
const knownAlgorithms = ['RS', 'ES', 'PS'].flatMap((kind) => [256, 384, 512].map((bits) => `${kind}${bits}`))

const allAlgorithms = [...knownAlgorithms, 'EdDSA', 'Ed25519']

/** Kubernetes serves its keys only with the second type. */
const keySetTypes = 'application/json, application/jwk-set+json'

/** The JWKS URL, and the algorithms to accept if the auth method lists none. */
interface KeySource {
  readonly url: string
  readonly algorithms: readonly string[]
}

export class JwtAuth implements AuthMethod {
  readonly fields = jwtFields
  readonly fieldNames: readonly string[]
  readonly variableNames: readonly string[]
  readonly #settings: JwtSettings
  readonly #staticKeys: readonly KeyObject[]
  readonly #keys: KeySet | RemoteKeys<KeySet>
  #discovered: KeySource | undefined

  /** Throws `api.failed`. */
  constructor(config: Readonly<Record<string, unknown>>, context: AuthMethodContext) {
    const settings = readConfig(config, readJwtSettings)
    checkSettings(settings)
    this.#settings = settings
    this.#staticKeys = settings.JWTValidationPubKeys.map(publicKey)
    this.#keys =
      this.#staticKeys.length > 0
        ? { find: finderOf(this.#staticKeys), algorithms: this.#algorithms(allAlgorithms) }
        : new RemoteKeys(() => this.#fetchKeys(), context)
    this.variableNames = Object.values(settings.ClaimMappings ?? {}).map((name) => `value.${name}`)
    const lists = Object.values(settings.ListClaimMappings ?? {}).map((name) => `list.${name}`)
    this.fieldNames = [...this.variableNames, ...lists]
  }

  async check(): Promise<void> {
    const { JWKSURL, JWKSCACert, OIDCDiscoveryURL, BoundAudiences } = this.#settings
    const bits = this.#staticKeys.map((key) => key.asymmetricKeyDetails?.modulusLength ?? Infinity)
    if (bits.length > 0 && bits.every((each) => each < rsaBitsMin)) {
      throw authFailure(`error checking JWTValidationPubKeys: ${shortKeyFault(bits[0] ?? 0)}`)
    }
    try {
      if (JWKSURL !== '') await fetchJson({ url: JWKSURL, ca: JWKSCACert, accept: keySetTypes })
      if (OIDCDiscoveryURL !== '') await this.#discover()
    } catch (error) {
      const setting = JWKSURL === '' ? 'OIDCDiscoveryURL' : 'JWKSURL'
      throw authFailure(`error checking ${setting}: ${(error as Error).message}`)
    }
    // Consul allows this. Methods that are already stored keep working, because a refusal would stop all their logins.
    if (OIDCDiscoveryURL !== '' && BoundAudiences.length === 0) {
      throw authFailure(
        `'OIDCDiscoveryURL' needs 'BoundAudiences', or a JWT that was issued for any other service could log in; list the "aud" of your JWTs, such as ["proconsul"]`,
      )
    }
  }

  async login(bearerToken: string): Promise<VerifiedIdentity> {
    return this.identityOf(await this.verified(bearerToken))
  }

  identityOf(claims: Claims, isWithheld: IsWithheld = () => false): VerifiedIdentity {
    const { ClaimMappings = {}, ListClaimMappings = {} } = this.#settings
    const values = singleValues(claims, ClaimMappings)
    return {
      fields: {
        value: Object.fromEntries(values),
        list: Object.fromEntries(listValues(claims, ListClaimMappings)),
      },
      variables: new Map(
        this.variableNames.map((name) => [name, values.get(name.slice('value.'.length)) ?? '']),
      ),
      withheld: [
        ...withheldNames(claims, ClaimMappings, isWithheld).map((name) => `value.${name}`),
        ...withheldNames(claims, ListClaimMappings, isWithheld).map((name) => `list.${name}`),
      ],
    }
  }

  /** Resolves with the claims if the signature, issuer, timestamps and audience are valid. */
  async verified(token: string): Promise<Claims> {
    if (token === '') throw authFailure('missing jwt')
    const { BoundIssuer, BoundAudiences, OIDCDiscoveryURL } = this.#settings
    const claims = await this.#signedClaims(token)
    const expected = OIDCDiscoveryURL || BoundIssuer
    if (expected !== '' && !isIssuer(claims['iss'], expected, OIDCDiscoveryURL !== '')) {
      throw authFailure('error validating claims: the token has a different issuer')
    }
    if (OIDCDiscoveryURL === '') checkTimes(claims, this.#leeways(), Date.now())
    else checkOidcTimes(claims, Date.now())
    checkAudience(claims['aud'], BoundAudiences, OIDCDiscoveryURL === '')
    return claims
  }

  #leeways(): Leeways {
    const { ExpirationLeeway, NotBeforeLeeway, ClockSkewLeeway } = this.#settings
    return { expirationMs: ExpirationLeeway, notBeforeMs: NotBeforeLeeway, clockSkewMs: ClockSkewLeeway }
  }

  async #signedClaims(token: string): Promise<Claims> {
    const keys = this.#keys
    let result = await verifySignature(token, keys instanceof RemoteKeys ? await keys.current() : keys)
    // Refetch on any failure, not only for an unknown key ID: issuers also reuse IDs for new keys, or publish keys without IDs.
    if ('fault' in result && keys instanceof RemoteKeys) {
      result = await verifySignature(token, await keys.newest())
    }
    if ('fault' in result) throw unverified(result.fault)
    return result.claims
  }

  #algorithms(usual: readonly string[]): readonly string[] {
    const { JWTSupportedAlgs: chosen } = this.#settings
    return chosen.length > 0 ? chosen : usual
  }

  async #fetchKeys(): Promise<KeySet> {
    const { JWKSCACert, OIDCDiscoveryCACert } = this.#settings
    const { url, algorithms } = await this.#keySource()
    const find = readKeySet(
      await fetchJson({ url, ca: JWKSCACert || OIDCDiscoveryCACert, accept: keySetTypes }),
    )
    if (!find) throw authFailure(`${shownUrl(url)} did not return a JSON Web Key Set`)
    return { find, algorithms: this.#algorithms(algorithms) }
  }

  /** Repeats discovery each time, because a new key may come with a new algorithm or URL. */
  async #keySource(): Promise<KeySource> {
    const { JWKSURL } = this.#settings
    if (JWKSURL !== '') return { url: JWKSURL, algorithms: allAlgorithms }
    this.#discovered = await this.#discover().catch((error: unknown) => {
      // The keys may be hosted on another server that is still reachable.
      if (this.#discovered) return this.#discovered
      throw error
    })
    return this.#discovered
  }

  async #discover(): Promise<KeySource> {
    const found = await discover(this.#settings, ['jwks_uri'])
    const announced = [found['id_token_signing_alg_values_supported']].flat()
    const algorithms = allAlgorithms.filter((name) => announced.includes(name))
    // OIDC requires every issuer to support RS256.
    return { url: String(found['jwks_uri']), algorithms: algorithms.length > 0 ? algorithms : ['RS256'] }
  }
}

function finderOf(keys: readonly KeyObject[]): KeySet['find'] {
  const find = createLocalJWKSet({ keys: keys.map((key) => key.export({ format: 'jwk' })) } as JSONWebKeySet)
  // Static keys have no key ID, so ignore the one that most tokens specify.
  return ({ alg = '' }) => find({ alg })
}

function checkSettings(settings: JwtSettings): void {
  const { JWTValidationPubKeys, JWKSURL, OIDCDiscoveryURL } = settings
  if (
    [JWTValidationPubKeys.length > 0, JWKSURL !== '', OIDCDiscoveryURL !== ''].filter(Boolean).length !== 1
  ) {
    throw authFailure(
      `exactly one of 'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL' must be set for type "jwt"`,
    )
  }
  if (JWKSURL === '' && settings.JWKSCACert !== '') {
    throw authFailure(`'JWKSCACert' should not be set unless 'JWKSURL' is set`)
  }
  if (OIDCDiscoveryURL === '' && settings.OIDCDiscoveryCACert !== '') {
    throw authFailure(`'OIDCDiscoveryCACert' should not be set unless 'OIDCDiscoveryURL' is set`)
  }
  for (const url of [JWKSURL, OIDCDiscoveryURL]) {
    if (url !== '' && !isWebUrl(url)) {
      throw authFailure(`${url} is not an HTTP or HTTPS URL; use a URL such as https://issuer.example`)
    }
  }
  const unknown = settings.JWTSupportedAlgs.find((name) => !knownAlgorithms.includes(name))
  if (unknown !== undefined) throw authFailure(`Invalid supported algorithm: ${unknown}`)
  checkTargets('ClaimMappings', settings.ClaimMappings)
  checkTargets('ListClaimMappings', settings.ListClaimMappings)
}

function checkTargets(name: string, mappings: Readonly<Record<string, string>> = {}): void {
  const targets = Object.values(mappings)
  const repeated = targets.find((target, at) => targets.indexOf(target) !== at)
  if (repeated !== undefined) {
    throw authFailure(`${name} contains multiple mappings for key ${JSON.stringify(repeated)}`)
  }
}

/** Parses a PEM-encoded public key or certificate. */
function publicKey(pem: string, at: number): KeyObject {
  const errorPrefix = `error parsing public key JWTValidationPubKeys[${at}]`
  if (pem.includes('PRIVATE KEY')) throw authFailure(`${errorPrefix}: this is a private key; keep it secret`)
  let key: KeyObject
  try {
    key = createPublicKey(pem)
  } catch {
    throw authFailure(`${errorPrefix}: expected a PEM-encoded public key or certificate`)
  }
  try {
    key.export({ format: 'jwk' })
  } catch {
    throw authFailure(`${errorPrefix}: this key type cannot sign JWTs; use RSA, ECDSA or Ed25519`)
  }
  return key
}
