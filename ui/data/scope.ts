/** The datacenter and the namespace that a request is for. */
import { defaultNamespace } from '../namespaces/rules.ts'
import { inDatacenter, otherDatacenter, shownNamespace, withParameters } from '../parts/addresses.ts'

export interface Scope {
  /** Empty for the agent's own. */
  readonly datacenter: string
  readonly namespace: string
}

export const shownScope = (): Scope => ({ datacenter: otherDatacenter(), namespace: shownNamespace() })

/** For whatever outlives a view, such as drafts. */
export const scopeKey = ({ datacenter, namespace }: Scope = shownScope()): string =>
  JSON.stringify([datacenter, namespace])

/** Changes of ACL records refuse a namespace. The others ignore it, and keep their queries after a switch. */
const sharedPaths = /^\/v1\/(?:acl\/|operator\/raft\/|(?:internal\/ui\/)?namespace)/

/** `ask` names `default` in a header, so that open queries keep their URLs when the first namespace appears. */
export function inScope(url: string, { datacenter, namespace: ns }: Scope = shownScope()): string {
  const there = inDatacenter(url, datacenter)
  return ns === defaultNamespace || sharedPaths.test(url) ? there : withParameters(there, { ns })
}
