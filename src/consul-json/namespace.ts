import { defaultNamespace } from '../domain/namespace.ts'

/** Adds the field `Namespace` outside `default`. There, Consul's free edition has none, and refuses it in requests. */
export function withNamespace<Json extends object>(json: Json, namespace: string): Json {
  return namespace === defaultNamespace ? json : Object.assign(json, { Namespace: namespace })
}
