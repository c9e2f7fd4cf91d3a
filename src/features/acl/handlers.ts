/** Gives the routes of access control their handlers. Only servers with access control load this file. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import type { AclSettings } from '../../ports/acl.ts'
import { aclRoutes } from './routes.ts'
import * as api from './api/index.ts'

export type AclApi = typeof api

export function aclHandlers(acl: AclSettings): Handlers<RegistryContext> {
  return (core) => bindFeatureRoutes(aclRoutes, api, { ...core, acl })
}
