/** What servers need of prepared queries. See `ServerFeature`. */
export { queryMethods as consulMethods } from './consul-methods.ts'
