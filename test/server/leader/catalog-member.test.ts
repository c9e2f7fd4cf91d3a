import { beforeEach, expect, test } from 'vitest'
import { absentCommand, catalogCommand, releaseName } from '../../../src/server/leader/catalog-member.ts'
import type { PoolMember, PoolStatus } from '../../../src/gossip/index.ts'
import { type StateStore, type Command, type NodeData } from '../../../src/state/index.ts'
import { aCheck, aService } from '../../state/builders.ts'
import { newStore } from '../../support/new-store.ts'

let state: StateStore
let index: number

beforeEach(() => {
  state = newStore()
  index = 0
})

function apply(command: Command | undefined): void {
  expect(command).toBeDefined()
  expect(state.apply(++index, command as Command)).toEqual({ done: true })
}

const id = '11111111-2222-3333-4444-555555555555'
const member = (status: PoolStatus, more: Partial<PoolMember> = {}): PoolMember => ({
  name: 'consul-1',
  host: '10.0.0.1',
  port: 8301,
  status,
  versions: [1, 5, 2, 2, 5, 4],
  tags: { role: 'consul', port: '8300', id },
  ...more,
})
const health = () =>
  state
    .nodeChecks('consul-1')
    .run()
    .value.map(({ id: check, status }) => [check, status])

test('an alive server is a node with a passing serfHealth and the service consul', () => {
  apply(catalogCommand(state, member('alive')))
  expect(health()).toEqual([['serfHealth', 'passing']])
  expect(state.node('consul-1').run().value).toMatchObject({
    node: { id, address: '10.0.0.1' },
    services: [{ id: 'consul', port: 8300 }],
  })
})

test('unchanged catalog entries are not written again', () => {
  apply(catalogCommand(state, member('alive')))
  expect(catalogCommand(state, member('alive'))).toBeUndefined()
  apply(catalogCommand(state, member('failed')))
  expect(health()).toEqual([['serfHealth', 'critical']])
  expect(catalogCommand(state, member('failed'))).toBeUndefined()
})

test('tagged addresses and meta of the node are the business of its agent and are left alone', () => {
  const node: NodeData = {
    id,
    name: 'consul-1',
    address: '10.0.0.1',
    taggedAddresses: { lan: 'x' },
    meta: { rack: '7' },
  }
  apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  apply(catalogCommand(state, member('alive', { host: '10.0.0.9' })))
  expect(state.node('consul-1').run().value?.node).toMatchObject({
    address: '10.0.0.9',
    taggedAddresses: { lan: 'x' },
    meta: { rack: '7' },
  })
})

test('they also stay if the agent registers while the leader adds its node', () => {
  const ofLeader = catalogCommand(state, member('alive'))
  const own = { taggedAddresses: { lan: 'x' }, meta: { rack: '7' } }
  const node: NodeData = { id, name: 'consul-1', address: '10.0.0.1', ...own }
  apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  apply(ofLeader)
  expect(state.node('consul-1').run().value?.node).toMatchObject(own)
  expect(health()).toEqual([['serfHealth', 'passing']])
})

test('a member that left takes its node along; another host that is registered by hand stays', () => {
  apply(catalogCommand(state, member('alive')))
  apply(catalogCommand(state, member('left')))
  expect(state.node('consul-1').run().value).toBeUndefined()

  const node: NodeData = {
    id: '',
    name: 'consul-1',
    address: '10.9.9.9',
    taggedAddresses: undefined,
    meta: undefined,
  }
  apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  expect(catalogCommand(state, member('left'))).toBeUndefined()
})

test('an agent that lost its data directory takes its name over from its former self', () => {
  apply(catalogCommand(state, member('alive')))
  const again = member('alive', {
    tags: { ...member('alive').tags, id: '99999999-2222-3333-4444-555555555555' },
  })
  expect(state.apply(++index, catalogCommand(state, again) as Command)).toHaveProperty('refused')

  apply(releaseName(state, again))
  apply(catalogCommand(state, again))
  expect(state.node('consul-1').run().value?.node.id).toBe(again.tags['id'])
  expect(health()).toEqual([['serfHealth', 'passing']])
  expect(releaseName(state, again)).toBeUndefined()
})

test('a node that gossip does not know yet is critical, and only removed when it has left for good', () => {
  apply(catalogCommand(state, member('alive')))
  apply(absentCommand(state, 'consul-1', false))
  expect(health()).toEqual([['serfHealth', 'critical']])
  expect(absentCommand(state, 'consul-1', false)).toBeUndefined()
  apply(absentCommand(state, 'consul-1', true))
  expect(state.node('consul-1').run().value).toBeUndefined()
})

test('a host restored from Consul stays as it was until its agent joins, and its old servers go', () => {
  const restore = (name: string, service: string): void => {
    const node = { id: `${name}-id`, name, address: '10.0.0.9', taggedAddresses: undefined, meta: undefined }
    const check = aCheck({ id: 'serfHealth', isFromConsul: true })
    const services = [service, 'consul'].map((each) => aService({ id: each, name: each }))
    const [first, second] = name === 'client' ? [services[0]] : services
    for (const each of [first, second])
      apply({ type: 'register', node, skipNodeUpdate: false, service: each, checks: [check] })
  }
  restore('client', 'web')
  restore('mixed', 'vault')
  restore('server', 'consul')
  const servicesOn = (name: string) =>
    state
      .node(name)
      .run()
      .value?.services.map(({ id: each }) => each)

  expect(absentCommand(state, 'client', true)).toBeUndefined()
  apply(absentCommand(state, 'mixed', true))
  expect(servicesOn('mixed')).toEqual(['vault'])
  expect(absentCommand(state, 'mixed', true)).toBeUndefined()
  apply(absentCommand(state, 'server', false))
  expect(servicesOn('server')).toBeUndefined()

  const joined = member('alive', { name: 'client', host: '10.0.0.9', tags: { id: 'client-id' } })
  apply(catalogCommand(state, joined))
  expect(catalogCommand(state, joined)).toBeUndefined()
  expect(servicesOn('client')).toEqual(['web'])
  apply(absentCommand(state, 'client', true))
  expect(servicesOn('client')).toBeUndefined()
})
