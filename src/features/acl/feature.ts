/** Access control: tokens, policies, roles and logins. */
import type { Feature } from '../feature.ts'

export const acl: Feature = {
  name: 'acl',
  server: () => import('./server.ts'),
}
