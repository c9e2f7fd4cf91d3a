/** A gateway normalizes a request path before matching it, so route paths must be normalized the same way. Pure. */
import type { HttpMatch } from '../entries/kinds/service-router.ts'
import type { Chain } from './chain.ts'

/** Envoy escapes some characters, and decodes those that never need an escape. */
export const normalSpelling = (path: string): string =>
  path.replace(/["<>^`{|}]|%[\dA-F]{2}/gi, (part) => {
    if (part.length === 1) return encodeURIComponent(part)
    const plain = String.fromCodePoint(Number.parseInt(part.slice(1), 16))
    return /[\w.~-]/.test(plain) ? plain : part
  })

export const normalMatch = (match: HttpMatch): HttpMatch => ({
  ...match,
  pathExact: normalSpelling(match.pathExact),
  pathPrefix: normalSpelling(match.pathPrefix),
})

export function withNormalPaths(chain: Chain): Chain {
  const start = chain.nodes[chain.startNode]
  if (start?.type !== 'router') return chain
  const routes = start.routes.map((route) => {
    const { definition } = route
    const http = definition.match?.http
    return http ? { ...route, definition: { ...definition, match: { http: normalMatch(http) } } } : route
  })
  return { ...chain, nodes: { ...chain.nodes, [chain.startNode]: { ...start, routes } } }
}
