/** All readers, and the copies of the rule in the SDK and the page, agree on who gets traffic. */
import { describe, expect, test } from 'vitest'
import { Choice } from '../../sdk/src/discovery/choice.ts'
import { instanceOf, isUsable } from '../../sdk/src/discovery/instance.ts'
import type { HealthEntry } from '../../sdk/src/records/catalog.ts'
import { listedIn } from '../../src/domain/traffic.ts'
import { instanceJson } from '../../src/consul-json/instance.ts'
import { evaluatorOf } from '../../src/dns/answer/candidates.ts'
import { addressWeights } from '../../src/dns/answer/service-rows.ts'
import { readInstances } from '../../src/dns/directory/remote-records.ts'
import { sharesOf as explained } from '../../src/features/mesh/explain/health.ts'
import { endpointsOf } from '../../src/features/mesh/watch/endpoints.ts'
import { emptyProxy } from '../../src/records/proxy.ts'
import type { CheckStatus, ServiceInstance } from '../../src/state/index.ts'
import type { Instance } from '../../sdk/src/gen/api.ts'
import { sharesOf as shownShares } from '../../ui/catalog/shares.ts'
import { usualConfig } from '../dns/dns-world.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'

/** Each instance is its status, `!` if it is protected, and its weights for passing and warning. */
const cases: readonly (readonly [name: string, instances: string, percent: readonly number[]])[] = [
  ['weights decide', 'passing 3, passing 1, critical 9', [75, 25, 0]],
  ['a warning has its own weight', 'passing 4, warning 9/1', [80, 20]],
  ['weight 0 gets nothing beside others', 'passing 0/0, warning 5/0, passing 1', [0, 0, 100]],
  ['weight 0 takes over', 'passing 0/0, warning 5/0, critical 9', [50, 50, 0]],
  ['kept instances have their passing weight', 'passing 2, critical! 5, warning! 3/0', [20, 50, 30]],
  ['kept instances alone', 'critical! 3, critical! 1, critical! 0, critical 9', [75, 25, 0, 0]],
  ['kept instances with weight 0 alone', 'critical! 0, critical! 0', [50, 50]],
  ['a failed instance does not crowd out weight 0', 'passing 0/0, critical! 9', [50, 50]],
  ['one that only warns does', 'passing 0/0, warning! 9', [0, 100]],
  ['nobody', 'critical 1, critical 0', [0, 0]],
]

function instancesOf(text: string): readonly ServiceInstance[] {
  return text.split(', ').map((each, at) => {
    const [, status, mark, passing, warning = 1] = /^(\w+)(!?) (\d+)(?:\/(\d+))?$/.exec(each) ?? []
    const stamps = { node: `n${at}`, createIndex: 1, modifyIndex: 1 }
    const weights = { passing: Number(passing), warning: Number(warning) }
    const check = aCheck({ status: status as CheckStatus })
    return {
      node: { ...aNode({ name: `n${at}`, address: `10.0.0.${at}` }), ...stamps },
      service: { ...aService({ address: '', port: 80, weights }), ...stamps },
      checks: [{ ...check, ...stamps, serviceName: 'web', serviceTags: [] }],
      ...(mark && { protectedAs: 'critical' as const }),
    }
  })
}

/** The weight of each row. */
const readers: Readonly<
  Record<string, (rows: readonly HealthEntry[], onlyPassing: boolean) => readonly number[]>
> = {
  DNS(rows, onlyPassing) {
    const config = { ...usualConfig, onlyPassing }
    const [all, judge] = [readInstances(rows), evaluatorOf(config, () => true)]
    const listed = all.filter(listedIn(all, judge))
    const weights = addressWeights(listed, 1, judge) ?? new Map(listed.map(({ node }) => [node.address, 1]))
    return rows.map(({ Node }) => weights.get(Node.Address) ?? 0)
  },
  'the mesh': (rows, onlyPassing) =>
    endpointsOf(rows, { onlyPassing, isRemote: false }).map(({ isHealthy, weight }) =>
      isHealthy ? weight : 0,
    ),
  'the SDK'(rows) {
    const choice = new Choice()
    choice.update(rows.map(instanceOf).filter(isUsable), '')
    const picks = Array.from({ length: 100 }, () => choice.next()?.node)
    return rows.map(({ Node }) => picks.filter((each) => each === Node.Node).length)
  },
}

const rowsOf = (text: string, shownAs: CheckStatus): readonly HealthEntry[] =>
  JSON.parse(
    JSON.stringify(instancesOf(text).map((each) => instanceJson(each, 'dc1', shownAs))),
  ) as HealthEntry[]

function inPercent(weights: readonly number[]): readonly number[] {
  const total = weights.reduce((sum, weight) => sum + weight, 0)
  return weights.map((weight) => Math.round((100 * weight) / (total || 1)))
}

describe.each(cases)('%s', (_, instances, percent) => {
  test.each(Object.entries(readers))('in %s, whatever status protected instances show', (__, read) => {
    for (const shownAs of ['critical', 'warning', 'passing'] as const)
      expect(inPercent(read(rowsOf(instances, shownAs), false))).toEqual(percent)
  })

  test('in the page', () => {
    const rows = rowsOf(instances, 'critical') as unknown as Instance[]
    const shares = shownShares(rows)
    expect(rows.map((row) => Math.round(100 * (shares.get(row) ?? 0)))).toEqual(percent)
  })

  test('in connect explain', () => {
    const all = instancesOf(instances).map(({ node, service, checks, protectedAs }) => ({
      ...service,
      service: service.name,
      node: node.name,
      proxy: emptyProxy,
      checks,
      isProtected: protectedAs !== undefined,
      isLocal: false,
    }))
    const { called } = explained(all, false)
    expect(all.map((each) => called.includes(each))).toEqual(percent.map((share) => share > 0))
  })
})

test.each(['DNS', 'the mesh'])('where %s accepts no warnings, only protection keeps them', (name) => {
  expect(readers[name]?.(rowsOf('passing 1, warning 9, warning! 3', 'passing'), true)).toEqual([1, 0, 3])
})
