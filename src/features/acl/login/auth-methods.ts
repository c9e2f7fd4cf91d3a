/** Auth methods by type. Instances are cached, because they hold the keys that they have fetched. */
import type { AuthMethodData, AuthMethodRecord } from '../../../state/access.ts'
import type { AuthMethod, AuthMethodContext } from './auth-method.ts'
import { refusal } from '../api/context.ts'

type Definition = Pick<AuthMethodData, 'name' | 'type' | 'config' | 'salt'>

/** Loaded on demand, because the JWT library takes 10 MB and the OIDC library another 6 MB. */
const types = new Map<string, (method: Definition, context: AuthMethodContext) => Promise<AuthMethod>>([
  ['jwt', async ({ config }, context) => new (await import('./jwt.ts')).JwtAuth(config, context)],
  ['kubernetes', async ({ config }) => new (await import('./kubernetes.ts')).KubernetesAuth(config)],
  ['oidc', async (method, context) => new (await import('./oidc/oidc.ts')).OidcAuth(method, context)],
])

/** Keyed by the record object, so a changed auth method gets a new entry. */
const inUse = new WeakMap<AuthMethodRecord, Promise<AuthMethod>>()

/** Rejects with `api.failed` for an unknown type or an invalid configuration. */
export async function newAuthMethod(
  method: Definition,
  { clock, log }: AuthMethodContext,
): Promise<AuthMethod> {
  const create = types.get(method.type)
  if (create) return create(method, { clock, log: log.child({ method: method.name }) })
  throw refusal(`Invalid Auth Method: Type should be one of: [${[...types.keys()].join(' ')}]`)
}

export function authMethodOf(record: AuthMethodRecord, context: AuthMethodContext): Promise<AuthMethod> {
  return inUse.getOrInsertComputed(record, () => newAuthMethod(record, context))
}

/** Explains why nobody can log in with an `oidc` auth method, including the remedy. */
export function whyOff({ name, type, salt }: Definition): string | undefined {
  if (type !== 'oidc' || salt !== undefined) return undefined
  // Earlier releases stored auth methods from Consul snapshots without using them. An upgrade must not start admitting users.
  return (
    `nobody can log in with the auth method ${name}, because a release without OIDC stored it; check its binding rules, ` +
    `then run 'proconsul acl auth-method update -name=${name}', or delete it`
  )
}
