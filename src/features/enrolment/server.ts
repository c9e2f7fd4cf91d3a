/** The server part in a cluster without a key. With one, the assembly opens `server/open.ts` by name. */
import type { Handlers } from '../../api/routing/route.ts'
import { failure } from '../../base/failure.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { enrolmentRoutes } from './routes.ts'

const reason =
  'this cluster has no cluster key, and so no invitations or enrolled hosts; to set one up, see "proconsul keygen -cluster" and docs/secured-cluster.md'

const refuse = (): Promise<never> => Promise.reject(failure('api.not-found', { reason }))

export const withoutKey: Handlers<unknown> = () => enrolmentRoutes.map((route) => [route, refuse])

export function open({ config }: ServerPorts): Promise<FeatureOnServer> | undefined {
  return config.isSecured ? undefined : Promise.resolve({ handlers: withoutKey })
}
