/** Client authentication: how we prove our identity to the provider. */
import { createPrivateKey, hash, type KeyObject, X509Certificate } from 'node:crypto'
import { ClientSecretPost, modifyAssertion, PrivateKeyJwt } from 'openid-client'
import type { ClientAuth } from 'openid-client'
import { authFailure } from '../auth-method.ts'
import { rsaBitsMin } from '../jwt-signature.ts'
import type { OidcSettings } from '../settings.ts'

/** Returns the client authentication methods by their metadata names, in the order to try them. Throws `api.failed`. */
export function clientAuthsOf(settings: OidcSettings): ReadonlyMap<string, ClientAuth> {
  const { OIDCClientSecret: secret, OIDCClientAssertion: assertion } = settings
  if ((secret === '') === (assertion === undefined)) {
    throw authFailure(
      `exactly one of 'OIDCClientSecret' or 'OIDCClientAssertion' must be set for type "oidc"`,
    )
  }
  if (assertion) return new Map([['private_key_jwt', assertionAuth(assertion)]])
  // Providers disagree about escaping in the header, so credentials in the body are tried first.
  return new Map([
    ['client_secret_post', ClientSecretPost(secret)],
    ['client_secret_basic', headerAuth(secret)],
  ])
}

/** The library also escapes `-`, `.`, `_` and `~`, which breaks most credentials at providers that do not decode them. */
function headerAuth(secret: string): ClientAuth {
  return (_server, { client_id: id }, _body, headers) => {
    const login = [id, secret].map((text) => encodeURIComponent(text.toWellFormed())).join(':')
    headers.set('authorization', `Basic ${btoa(login)}`)
  }
}

function assertionAuth(assertion: NonNullable<OidcSettings['OIDCClientAssertion']>): ClientAuth {
  const { Audience, KeyAlgorithm, PrivateKey } = assertion
  if (KeyAlgorithm !== '' && KeyAlgorithm !== 'RS256') {
    throw authFailure(`'OIDCClientAssertion.KeyAlgorithm' must be RS256; got ${JSON.stringify(KeyAlgorithm)}`)
  }
  const algorithm = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }
  const { PemKey, PemCert, KeyID } = PrivateKey
  const key = rsaKey(PemKey)
  const names = { ...(KeyID !== '' && { kid: KeyID }), ...(PemCert !== '' && thumbprintsOf(PemCert, key)) }
  return PrivateKeyJwt(key.toCryptoKey(algorithm, false, ['sign']), {
    [modifyAssertion](header, claims) {
      Object.assign(header, names)
      if (Audience.length > 0) claims['aud'] = Audience.length === 1 ? Audience[0] : [...Audience]
    },
  })
}

/** Entra ID and AD FS look up the client's key only by certificate thumbprint. */
function thumbprintsOf(pem: string, key: KeyObject): object {
  const errorPrefix = `'OIDCClientAssertion.PrivateKey.PemCert' must be the PEM-encoded certificate of PemKey`
  let certificate: X509Certificate
  try {
    certificate = new X509Certificate(pem)
  } catch {
    throw authFailure(errorPrefix)
  }
  if (!certificate.checkPrivateKey(key)) throw authFailure(errorPrefix)
  const { raw } = certificate
  return { x5t: hash('sha1', raw, 'base64url'), 'x5t#S256': hash('sha256', raw, 'base64url') }
}

function rsaKey(pem: string): KeyObject {
  const errorPrefix = `'OIDCClientAssertion.PrivateKey.PemKey' must be a PEM-encoded private RSA key with at least ${rsaBitsMin} bits`
  let key: KeyObject
  try {
    key = createPrivateKey(pem)
  } catch {
    throw authFailure(errorPrefix)
  }
  if (key.asymmetricKeyType === 'rsa' && (key.asymmetricKeyDetails?.modulusLength ?? 0) >= rsaBitsMin)
    return key
  throw authFailure(errorPrefix)
}
