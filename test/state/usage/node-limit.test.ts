import { expect, test } from 'vitest'
import type { RegisterCommand } from '../../../src/state/commands/command.ts'
import { aCheck, aNode, aService, Registry } from '../builders.ts'

/** 512 instances times 512 checks of the node are exactly the limit. */
const full = new Registry()
const ids = Array.from({ length: 512 }, (_, at) => String(at))
full.register({ checks: ids.map((id) => aCheck({ id })) })
for (const id of ids) full.register({ service: aService({ id }) })

const errorOf = (parts: Partial<Pick<RegisterCommand, 'service' | 'checks'>>): string | undefined =>
  full.store.nodeLimitError({
    type: 'register',
    node: aNode(),
    skipNodeUpdate: false,
    service: undefined,
    checks: [],
    ...parts,
  })

test('a full node takes no further instance or check of its own', () => {
  expect(errorOf({ service: aService() })).toContain('513 services and 512 checks')
  expect(errorOf({ checks: [aCheck()] })).toContain('512 services and 513 checks')
})

test('a full node can still change, fail, enter maintenance, and get checks for its instances', () => {
  const checks = [
    ...['0', 'serfHealth', '_node_maintenance'].map((id) => aCheck({ id })),
    aCheck({ serviceId: '0' }),
  ]
  expect(errorOf({ service: aService({ id: '0', port: 81 }), checks })).toBeUndefined()
})

test('the writes of a transaction count together, however they spell the node', () => {
  const errorWith = (verb: string): string | undefined =>
    full.store.nodeLimitError({
      type: 'transaction',
      operations: [
        { on: 'service', verb, node: 'host-1', service: aService(), index: 0 },
        { on: 'check', verb, node: 'HOST-1', check: aCheck(), index: 0 },
      ],
    })
  expect(errorWith('set')).toContain('513 services and 513 checks')
  expect(errorWith('delete')).toBeUndefined()
})
