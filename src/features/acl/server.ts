/** What every server needs of access control, even if it is disabled. See `ServerFeature`. */
import type { ServerFeature } from '../feature.ts'

export { accessMethods as consulMethods } from './consul-methods.ts'

export const open: NonNullable<ServerFeature['open']> = (server) => {
  const { tokens } = server
  return tokens && import('./on-server.ts').then(({ openOnServer }) => openOnServer(server, tokens))
}
