/** What an online shop runs: 60 services on 20 nodes, some of them in the mesh. */

const names =
  `api-gateway storefront checkout cart orders payments inventory catalog-search user-profile auth-service
  fraud-detection shipping-quotes tax-calculator recommendations pricing promotions reviews wishlist invoice-renderer mailer
  sms-sender push-notifications image-resizer cdn-purger geo-lookup currency-rates returns-portal warehouse-sync loyalty-points
  gift-cards admin-console feature-flags session-store audit-log sitemap-builder order-export partner-api webhooks
  customer-support-ticket-classification-worker marketplace-seller-onboarding-document-verification postgres-orders
  postgres-users redis-cache redis-sessions kafka rabbitmq elasticsearch kibana grafana prometheus alertmanager loki
  jaeger-collector minio vault traefik clickhouse airflow-scheduler metabase node-exporter`.split(/\s+/)

/** The services of the mesh, each with its upstreams. */
export const upstreams: Readonly<Record<string, readonly string[]>> = {
  'api-gateway': ['storefront', 'checkout', 'auth-service'],
  storefront: ['catalog-search', 'cart', 'user-profile'],
  checkout: ['cart', 'orders', 'payments'],
  cart: ['inventory'],
  orders: ['inventory'],
  payments: ['fraud-detection'],
  inventory: [],
  'catalog-search': [],
  'user-profile': [],
  'auth-service': ['user-profile'],
  'fraud-detection': [],
}

const behindTraefik = /gateway|storefront|portal|console|partner|geo|grafana|kibana|marketplace/
const sizes: Readonly<Record<string, number>> = {
  orders: 5,
  storefront: 5,
  checkout: 3,
  'invoice-renderer': 1,
  'node-exporter': 20,
}

const nodeNames = [
  ...Array.from({ length: 15 }, (_, place) => `app-${String(place + 1).padStart(2, '0')}`),
  'db-01',
  'db-02',
  'edge-01',
  'ip-10-0-1-29.eu-central-1.compute.internal',
  'ip-10-0-1-30.eu-central-1.compute.internal',
]

export const nodes = nodeNames.map((Node, place) => ({
  Node,
  Address: `10.0.1.${place + 11}`,
  NodeMeta: { zone: `eu-central-1${'abc'[place % 3]}`, env: 'production' },
}))

export interface Instance {
  readonly node: (typeof nodes)[number]
  readonly service: string
  readonly id: string
  readonly port: number
  readonly tags: readonly string[]
  readonly version: string
}

function tagsOf(name: string): string[] {
  if (!behindTraefik.test(name)) return name.length % 3 === 0 ? ['production', 'prometheus'] : ['production']
  const router = `traefik.http.routers.${name}`
  return [
    'traefik.enable=true',
    `${router}.rule=Host(\`${name}.example.com\`)`,
    `${router}.entrypoints=websecure`,
    `${router}.tls.certresolver=letsencrypt`,
    'production',
  ]
}

export const instances: readonly Instance[] = names.flatMap((service, place) =>
  Array.from({ length: sizes[service] ?? 2 + (place % 2) }, (_, number) => {
    const version = service === 'checkout' && number === 2 ? 'v2' : 'v1'
    return {
      node: nodes[(place * 3 + number * 7) % nodes.length] as Instance['node'],
      service,
      id: `${service}-${number + 1}`,
      port: 20_000 + place * 10,
      tags: [...tagsOf(service), version],
      version,
    }
  }),
)

export const instancesOf = (name: string): Instance[] => instances.filter(({ service }) => service === name)

export const entries: readonly object[] = [
  { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } },
  {
    Kind: 'service-resolver',
    Name: 'checkout',
    DefaultSubset: 'v1',
    Subsets: { v1: { Filter: 'Service.Meta.version == v1' }, v2: { Filter: 'Service.Meta.version == v2' } },
  },
  {
    Kind: 'service-splitter',
    Name: 'checkout',
    Splits: [
      { Weight: 90, ServiceSubset: 'v1' },
      { Weight: 10, ServiceSubset: 'v2' },
    ],
  },
  { Kind: 'service-intentions', Name: '*', Sources: [{ Name: '*', Action: 'deny' }] },
  ...Object.keys(upstreams).flatMap((Name) => {
    const callers = Object.keys(upstreams).filter((caller) => upstreams[caller]?.includes(Name))
    const Permissions = [{ Action: 'allow', HTTP: { PathPrefix: '/charges', Methods: ['GET', 'POST'] } }]
    const rule = Name === 'payments' ? { Permissions } : { Action: 'allow' }
    const Sources = callers.map((caller) => ({ Name: caller, ...rule }))
    return callers.length === 0 ? [] : { Kind: 'service-intentions', Name, Sources }
  }),
]
