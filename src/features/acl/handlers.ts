/** Provides the handlers for the ACL routes. Only servers with ACLs enabled load this file. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import type { AclSettings } from '../../ports/acl.ts'
import { aclRoutes } from './routes.ts'
import type { AclContext } from './api/context.ts'
import * as api from './api/index.ts'

export type AclApi = typeof api

export function aclHandlers(acl: AclSettings, denials: AclContext['denials']): Handlers<RegistryContext> {
  const deletions: AclContext['deletions'] = new Set()
  const updates: AclContext['updates'] = new Set()
  const changesOfRights: AclContext['changesOfRights'] = new Set()
  return (core) =>
    bindFeatureRoutes(aclRoutes, api, { ...core, acl, denials, deletions, updates, changesOfRights })
}
