/** What every server needs of access control, even if it is disabled. See `ServerFeature`. */
export { accessMethods as consulMethods } from './consul-methods.ts'
