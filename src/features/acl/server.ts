/** The ACL code that every server needs, even if ACLs are disabled. See `ServerFeature`. */
export { accessMethods as consulMethods } from './consul-methods.ts'
