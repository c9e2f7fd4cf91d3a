/** The `Config` of the types `jwt` and `oidc`. Consul's Go client sends the fields of both, so empty ones are accepted. */
import {
  dictionary,
  duration,
  each,
  flag,
  isVoid,
  list,
  object,
  optional,
  text,
} from '../../../records/decode.ts'
import { authFailure } from './auth-method.ts'

const common = {
  ...each(list(text), 'JWTSupportedAlgs', 'BoundAudiences'),
  ...each(dictionary(text), 'ClaimMappings', 'ListClaimMappings'),
  ...each(text, 'OIDCDiscoveryURL', 'OIDCDiscoveryCACert'),
}

const ofJwt = {
  JWTValidationPubKeys: list(text),
  ...each(text, 'JWKSURL', 'JWKSCACert', 'BoundIssuer'),
  ...each(duration, 'ExpirationLeeway', 'NotBeforeLeeway', 'ClockSkewLeeway'),
}

const ofOidc = {
  ...each(text, 'OIDCClientID', 'OIDCClientSecret'),
  OIDCClientAssertion: optional(
    object({
      Audience: list(text),
      PrivateKey: object(each(text, 'PemKey', 'PemCert', 'KeyID')),
      KeyAlgorithm: text,
    }),
  ),
  OIDCClientUsePKCE: optional(flag),
  ...each(list(text), 'OIDCScopes', 'OIDCACRValues', 'AllowedRedirectURIs'),
  ...each(flag, 'OIDCDisableUserInfo', 'VerboseOIDCLogging'),
}

function emptyFor<Fields extends object>(type: string, fields: Fields) {
  const read = (value: unknown, at?: string): undefined => {
    if (!isVoid(value)) throw authFailure(`'${at}' must not be set for type "${type}"`)
  }
  return each(read, ...(Object.keys(fields) as (keyof Fields & string)[]))
}

export const readJwtSettings = object({ ...common, ...ofJwt, ...emptyFor('jwt', ofOidc) })
export const readOidcSettings = object({ ...common, ...ofOidc, ...emptyFor('oidc', ofJwt) })

export type JwtSettings = ReturnType<typeof readJwtSettings>
export type OidcSettings = ReturnType<typeof readOidcSettings>
