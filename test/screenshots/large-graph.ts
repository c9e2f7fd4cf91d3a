/** The graph of a company with 150 services in 15 teams. */
import type { Edge, Graph, ServiceVertex } from '../../sdk/src/gen/api.ts'

const productsByTeam = {
  identity: 'auth user',
  payments: 'payment billing',
  purchase: 'checkout cart',
  fulfilment: 'orders returns',
  logistics: 'shipping warehouse',
  assortment: 'catalog inventory',
  discovery: 'search ranking',
  revenue: 'pricing promo',
  risk: 'fraud audit',
  messaging: 'email push',
  growth: 'loyalty referral',
  community: 'review forum',
  marketplace: 'seller partner',
  care: 'support chat',
  data: 'analytics export',
}
const products = Object.entries(productsByTeam).flatMap(([team, names]) =>
  names.split(' ').map((name) => ({ name, team })),
)
const tiers = { web: 'frontend', api: 'backend', worker: 'backend', db: 'storage', cache: 'storage' }
const innerCalls = ['web api', 'api db', 'api cache', 'worker db', 'worker cache']
const withDatabase = ['payment-db', 'payment-api', 'payment-worker', 'checkout-api', 'orders-api']
const alsoDegraded = ['auth-api', 'catalog-cache', 'email-worker', 'analytics-worker']

type Incident = 'database' | 'zone' | 'intention'

/** Of three instances. */
function failingOf(name: string, at: number, incident: Incident | undefined): number {
  if (incident === 'zone') return at % 37 === 8 ? 3 : Math.min(1, at % 4)
  if (incident !== 'database') return 0
  return withDatabase.includes(name) ? 3 : Number(alsoDegraded.includes(name))
}

function verticesOf(incident: Incident | undefined): ServiceVertex[] {
  return products
    .flatMap(({ name, team }) =>
      Object.entries(tiers).map(([role, tier]) => ({ Name: `${name}-${role}`, Meta: { team, tier } })),
    )
    .map(({ Name, Meta }, at) => {
      const critical = failingOf(Name, at, incident)
      const reason = critical > 0 && { Reason: 'HTTP /health: connection refused' }
      const Instances = {
        passing: 3 - critical,
        warning: 0,
        critical,
        starting: 0,
        maintenance: 0,
        ...reason,
      }
      const State = critical === 3 ? 'down' : critical > 0 ? 'degraded' : 'passing'
      return { ID: `/${Name}`, Name, Kind: '', Meta, State, Instances }
    })
}

function edgesOf(incident: Incident | undefined): Edge[] {
  const apiAt = (at: number) => `${products[at % products.length]?.name}-api`
  const pairs = products.flatMap(({ name }, at) => [
    ...innerCalls.map((call) => call.replaceAll(/\w+/g, `${name}-$&`)),
    ...[0, at - 2].map((other) => `${name}-api ${apiAt(Math.max(0, other))}`),
    ...[at < 18 ? 0 : 2, 7 * at + 4].map((other) => `${name}-web ${apiAt(other)}`),
    ...[11 * at + 3, 13 * at + 5].map((other) => `${name}-worker ${apiAt(other)}`),
  ])
  return [...new Set(pairs)].flatMap((pair) => {
    const [From = '', To = ''] = pair.split(' ').map((name) => `/${name}`)
    const edge: Edge = { From, To, Evidence: ['upstream'], Verdict: 'allow' }
    if (From === To) return []
    return incident === 'intention' && To === '/auth-api'
      ? { ...edge, Verdict: 'deny', Intention: { Source: '*', Destination: 'auth-api' } }
      : edge
  })
}

export function companyGraph(incident?: Incident): Graph {
  return { Vertices: verticesOf(incident), Edges: edgesOf(incident), Truncated: false }
}

export const largeGraph = (hasTrouble: boolean): Graph => companyGraph(hasTrouble ? 'database' : undefined)
