/** Auth methods by type. Cached, because they keep the keys that they have fetched. */
import type { AuthMethodData, AuthMethodRecord } from '../../../state/access.ts'
import type { AuthMethod, Surroundings } from './auth-method.ts'
import { refusal } from '../api/context.ts'

type Config = AuthMethodData['config']

/** Loaded on demand, because the JWT library takes 10 MB. */
const types = new Map<string, (config: Config, surroundings: Surroundings) => Promise<AuthMethod>>([
  ['jwt', async (config, surroundings) => new (await import('./jwt.ts')).JwtAuth(config, surroundings)],
  ['kubernetes', async (config) => new (await import('./kubernetes.ts')).KubernetesAuth(config)],
])

/** The key is the record itself: a changed method has a new one. */
const inUse = new WeakMap<AuthMethodRecord, Promise<AuthMethod>>()

/** Rejects with `api.failed` for an unknown type or an invalid configuration. */
export async function newAuthMethod(
  { name, type, config }: Pick<AuthMethodData, 'name' | 'type' | 'config'>,
  { clock, log }: Surroundings,
): Promise<AuthMethod> {
  const create = types.get(type)
  if (create) return create(config, { clock, log: log.child({ method: name }) })
  throw refusal(`Invalid Auth Method: Type should be one of: [${[...types.keys()].join(' ')}]`)
}

export function authMethodOf(record: AuthMethodRecord, surroundings: Surroundings): Promise<AuthMethod> {
  const known = inUse.get(record) ?? newAuthMethod(record, surroundings)
  inUse.set(record, known)
  return known
}
