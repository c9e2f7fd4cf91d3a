import { accessMethods } from '../../features/acl/consul-methods.ts'
import { administrationMethods } from './administration.ts'
import { catalogMethods } from './catalog.ts'
import { clusterMethods } from './cluster.ts'
import { exactRecordMethods } from './exact-records.ts'
import { keyMethods } from './keys.ts'
import type { Methods } from './method.ts'
import { meshMethods } from './mesh.ts'
import { queryMethods } from '../../features/queries/consul-methods.ts'

export const methods: Methods = {
  ...catalogMethods,
  ...clusterMethods,
  ...exactRecordMethods,
  ...keyMethods,
  ...queryMethods,
  ...administrationMethods,
  ...meshMethods,
  ...accessMethods,
}
