/** The configuration of an auth method as editable JSON. */
import { root } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import type { EditedRecord } from './fields.tsx'
import type { AccessRecord } from './kinds.ts'

const hidden = '<hidden>'
const secretName = /^(?:OIDCClientSecret|ServiceAccountJWT|PemKey)$/i

export const examples: Readonly<Record<string, object>> = {
  oidc: {
    OIDCDiscoveryURL: 'https://sso.example.com',
    OIDCClientID: 'proconsul',
    OIDCClientSecret: '',
    OIDCScopes: ['email', 'profile'],
    ListClaimMappings: { groups: 'groups' },
    AllowedRedirectURIs: [`${location.origin}${root}oidc/callback`, 'http://localhost:8550/oidc/callback'],
  },
  jwt: {
    OIDCDiscoveryURL: 'https://issuer.example.com',
    BoundAudiences: ['proconsul'],
    ClaimMappings: { sub: 'subject' },
  },
  kubernetes: { Host: 'https://10.0.0.1:6443', CACert: '', ServiceAccountJWT: '' },
}

/** Without secrets, because others may see the screen. */
export const configTextOf = ({ configText, Config, Type = '' }: EditedRecord): string =>
  configText ??
  JSON.stringify(
    Config ?? examples[Type] ?? {},
    (name, value) => (value && secretName.test(name) ? hidden : value),
    2,
  )

/** The request body. A secret that the user has left hidden keeps its value. */
export function methodBody({ configText, ...method }: EditedRecord): AccessRecord {
  const secrets: Map<string, unknown> = new Map()
  JSON.stringify(method.Config, (name, value) =>
    secretName.test(name) ? void secrets.set(name.toLowerCase(), value) : value,
  )
  try {
    const text = configTextOf({ ...method, ...(configText !== undefined && { configText }) })
    const Config = JSON.parse(text, (name, value) =>
      value === hidden ? secrets.get(name.toLowerCase()) : value,
    )
    return { ...method, Config }
  } catch (error) {
    throw new Error(say('configIsNoJson', { reason: (error as Error).message }), { cause: error })
  }
}
