/** Builds a discovery chain for one host, in which the host's rules replace the routers of their services. Pure. */
import { chain as chainRecord } from '../chain/chain.ts'
import type { Chain, ChainNode, ChainRoute, ChainSplit } from '../chain/chain.ts'
import { nestSplit } from '../chain/splits.ts'
import type { Rule, Share } from './rules.ts'

const blankChain = chainRecord.read(undefined)
const blankNode = { name: '', routes: [], splits: [], resolver: undefined, loadBalancer: undefined }

/** Starts the chain at the last route's destination, which is the service's own splitter or resolver. */
export function withoutRouter(chain: Chain): Chain {
  const startNode = chain.nodes[chain.startNode]?.routes.at(-1)?.nextNode
  if (startNode === undefined) return chain
  const keys = new Set([startNode, ...(chain.nodes[startNode]?.splits ?? []).map(({ nextNode }) => nextNode)])
  const nodes = Object.entries(chain.nodes).filter(([key]) => keys.has(key))
  const ids = new Set(
    nodes.flatMap(([, { resolver }]) =>
      resolver ? [resolver.target, ...(resolver.failover?.targets ?? [])] : [],
    ),
  )
  const targets = Object.entries(chain.targets).filter(([id]) => ids.has(id))
  return { ...chain, startNode, nodes: Object.fromEntries(nodes), targets: Object.fromEntries(targets) }
}

/** Chains without routers, keyed by service. */
type Chains = ReadonlyMap<string, Chain>

/** The chain has one route per rule and no catch-all route. The route of a rule without shares leads nowhere. */
export function chainOfRules(rules: readonly Rule[], chains: Chains): Chain {
  const names = new Set(rules.flatMap(({ shares }) => shares.map(({ service }) => service)))
  const used = [...names].flatMap((name) => chains.get(name) ?? [])
  const nodes = new Map(used.flatMap((each) => Object.entries(each.nodes)))
  const routes = rules.map((rule, at): ChainRoute => {
    const { destination, shares } = rule
    const match = { http: rule.match }
    const [first] = shares
    if (!first) return { definition: { match }, nextNode: '' }
    if (shares.length > 1) {
      nodes.set(`rule:${at}`, splitterOf(shares, chains))
      return { definition: { match, destination }, nextNode: `rule:${at}` }
    }
    const { service, requestHeaders, responseHeaders } = first
    return {
      definition: { match, destination: { ...destination, requestHeaders, responseHeaders } },
      nextNode: chains.get(service)?.startNode ?? '',
    }
  })
  nodes.set('rules', { ...blankNode, type: 'router', routes })
  const targets = Object.fromEntries(used.flatMap((each) => Object.entries(each.targets)))
  return { ...blankChain, protocol: 'http', startNode: 'rules', nodes: Object.fromEntries(nodes), targets }
}

function splitterOf(shares: readonly Share[], chains: Chains): ChainNode {
  const parts = shares.map(({ service, percent: weight, requestHeaders, responseHeaders }) => {
    const { nodes, startNode } = chains.get(service) ?? blankChain
    const definition = { weight, service, serviceSubset: '', requestHeaders, responseHeaders }
    return { split: { definition, weight, nextNode: startNode }, next: nodes[startNode] }
  })
  return {
    ...blankNode,
    type: 'splitter',
    splits: parts.flatMap(({ split, next }): ChainSplit[] =>
      next?.type === 'splitter' ? next.splits.map((inner) => nestSplit(split, inner)) : [split],
    ),
    loadBalancer: parts.map(({ next }) => next?.loadBalancer).find((each) => each?.hashPolicies.length),
  }
}
