import { describe, expect, test } from 'vitest'
import {
  type CatalogChange,
  type NodeContents,
  compare,
  same,
  withoutServices,
} from '../../../../../src/agent/local/sync/core/compare.ts'
import type { CheckData, NodeData, ServiceData } from '../../../../../src/state/records.ts'
import { aCheck, aService } from '../../builders.ts'

const node: NodeData = {
  id: 'n',
  name: 'web-1',
  address: '127.0.14.1',
  taggedAddresses: undefined,
  meta: { a: 'b' },
}

function contents(
  services: ServiceData[],
  checks: CheckData[] = [],
  of: NodeData | undefined = node,
): NodeContents {
  const byId = <T extends { id: string }>(records: T[]): Map<string, T> =>
    new Map(records.map((r) => [r.id, r]))
  return { node: of, services: byId(services), checks: byId(checks) }
}

const web = aService('web', { tags: ['a', 'b'], meta: { x: '1', y: '2' } })
const alive = aCheck('web:1', { serviceId: 'web' })

interface Case {
  readonly rule: string
  readonly local: NodeContents
  readonly known: NodeContents
  readonly changes: readonly CatalogChange[]
}

const cases: Case[] = [
  {
    rule: 'equal contents need nothing, whatever the order of labels',
    local: contents([web], [alive]),
    known: contents([aService('web', { tags: ['a', 'b'], meta: { y: '2', x: '1' } })], [{ ...alive }]),
    changes: [],
  },
  {
    rule: 'missing and empty labels are the same',
    local: contents([aService('web', { meta: {}, taggedAddresses: {} })]),
    known: contents([aService('web')]),
    changes: [],
  },
  {
    rule: 'a node that the catalog lacks comes first',
    local: contents([web]),
    known: { ...contents([]), node: undefined },
    changes: [
      { kind: 'register-node', node },
      { kind: 'register', service: web, checks: [] },
    ],
  },
  {
    rule: 'a node with another address is written again',
    local: contents([]),
    known: contents([], [], { ...node, address: '127.0.14.9' }),
    changes: [{ kind: 'register-node', node }],
  },
  {
    rule: 'a new service travels with its checks',
    local: contents([web], [alive]),
    known: contents([]),
    changes: [{ kind: 'register', service: web, checks: [alive] }],
  },
  {
    rule: 'a check that changed its status travels without its service',
    local: contents([web], [alive]),
    known: contents([web], [{ ...alive, status: 'critical' }]),
    changes: [{ kind: 'register', service: undefined, checks: [alive] }],
  },
  {
    rule: 'the order of tags counts',
    local: contents([web]),
    known: contents([{ ...web, tags: ['b', 'a'] }]),
    changes: [{ kind: 'register', service: web, checks: [] }],
  },
  {
    rule: 'a changed port of a tagged address counts',
    local: contents([aService('web', { taggedAddresses: { wan: { address: '127.0.14.2', port: 1 } } })]),
    known: contents([aService('web', { taggedAddresses: { wan: { address: '127.0.14.2', port: 2 } } })]),
    changes: [
      {
        kind: 'register',
        service: aService('web', { taggedAddresses: { wan: { address: '127.0.14.2', port: 1 } } }),
        checks: [],
      },
    ],
  },
  {
    rule: 'a service that is not ours goes, and takes its checks along',
    local: contents([]),
    known: contents([web], [alive]),
    changes: [{ kind: 'deregister-service', id: 'web' }],
  },
  {
    rule: 'a check that is not ours goes alone when its service stays',
    local: contents([web]),
    known: contents([web], [alive, aCheck('node-check')]),
    changes: [
      { kind: 'deregister-check', id: 'web:1' },
      { kind: 'deregister-check', id: 'node-check' },
    ],
  },
  {
    rule: 'what the leader writes is left alone',
    local: contents([]),
    known: contents([aService('consul')], [aCheck('serfHealth')]),
    changes: [],
  },
  {
    rule: 'an output alone can wait',
    local: contents([web], [{ ...alive, output: 'new' }]),
    known: contents([web], [{ ...alive, output: 'old' }]),
    changes: [],
  },
  {
    rule: 'the first output of a check cannot wait',
    local: contents([web], [{ ...alive, output: 'new' }]),
    known: contents([web], [alive]),
    changes: [{ kind: 'register', service: undefined, checks: [{ ...alive, output: 'new' }] }],
  },
]

describe('comparing local services with the catalog', () => {
  test.each(cases)('$rule', ({ local, known, changes }) => {
    expect(compare(local, known, false)).toEqual(changes)
  })

  test('an output counts when it has waited long enough', () => {
    const louder = { ...alive, output: 'new' }
    const known = contents([web], [{ ...alive, output: 'old' }])
    expect(compare(contents([web], [louder]), known, true)).toEqual([
      { kind: 'register', service: undefined, checks: [louder] },
    ])
  })
})

test('a field that only one side has is a difference, unless it is empty', () => {
  expect([same({}, { a: 'b' }), same({ a: 'b' }, {}), same({}, { a: [] })]).toEqual([false, false, true])
})

test('a difference stays until the catalog has the change', () => {
  const [local, known] = [contents([{ ...web, port: 1 }]), contents([web])]
  expect([compare(local, known, false).length, compare(local, known, false).length]).toEqual([1, 1])
})

test('of a service that is held back, only results are sent, and only if the catalog has it', () => {
  const registration: CatalogChange = { kind: 'register', service: web, checks: [alive] }
  const results = { ...registration, service: undefined }
  const sent = (change: CatalogChange, ...known: ServiceData[]) =>
    withoutServices([change], new Set(['web']), contents(known))
  expect([sent(registration, web), sent(results, web)]).toEqual([[results], [results]])
  expect([sent(registration), sent({ ...registration, checks: [] }, web)]).toEqual([[], []])
})
