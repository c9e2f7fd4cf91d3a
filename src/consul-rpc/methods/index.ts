import { administrationMethods } from './administration.ts'
import { catalogMethods } from './catalog.ts'
import { clusterMethods } from './cluster.ts'
import { exactRecordMethods } from './exact-records.ts'
import { keyMethods } from './keys.ts'
import type { Methods } from './method.ts'
import { meshMethods } from './mesh.ts'

const coreMethods: Methods = {
  ...catalogMethods,
  ...clusterMethods,
  ...exactRecordMethods,
  ...keyMethods,
  ...administrationMethods,
  ...meshMethods,
}

/** Returns the methods of the core and those of `features`. */
export function methodsOf(features: readonly { readonly consulMethods?: Methods }[]): Methods {
  const added = features.flatMap(({ consulMethods = {} }) => Object.entries(consulMethods))
  return { ...coreMethods, ...Object.fromEntries(added) }
}
