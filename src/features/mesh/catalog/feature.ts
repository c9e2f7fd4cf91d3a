/** Proxies, gateways and virtual IPs in the catalog and in DNS. */
import type { Feature } from '../../feature.ts'

export const meshCatalog: Feature = { name: 'mesh/catalog' }
