/** Proxies, gateways and virtual IPs in the catalog and in DNS. */
import type { DeclaredName } from '../../../dns/declared-name.ts'
import type { Feature } from '../../feature.ts'
import { meshCatalogRoutes } from './routes.ts'

const inAnyOrder = { ttl: undefined, isForeign: false, isOrdered: false, isForCaller: false }

/** `NAME.connect.consul` and `NAME.ingress.consul`. */
const instancesName = (label: string): DeclaredName => ({
  label,
  path: (name) => `/v1/health/${label}/${encodeURIComponent(name)}`,
  decode: (rows) => ({ ...inAnyOrder, rows, isLikeService: true }),
})

const virtualName: DeclaredName = {
  label: 'virtual',
  path: (name) => `/v1/internal/mesh/virtual-ip/${encodeURIComponent(name)}`,
  decode: (address) => ({ ...inAnyOrder, rows: [], localAddress: String(address) }),
}

export const meshCatalog: Feature = {
  name: 'mesh/catalog',
  namespaces: 'default-only',
  routes: meshCatalogRoutes,
  dnsNames: [instancesName('connect'), instancesName('ingress'), virtualName],
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
