/** How the timeline merges and groups events. */
import { expect, test } from 'vitest'
import type { HealthChange, KeyEdit } from '../../sdk/src/gen/api.ts'
import { essentials, eventsOf, grouped } from '../../ui/history/events.ts'

/** The index is also the time in seconds. */
const at = (Index: number) => ({ Index, Time: new Date(Index * 1_000).toISOString() })
const edit = (index: number): KeyEdit => ({ ...at(index), Key: `key-${index}`, Kind: 'changed' })
let lastId = 0
const change = (index: number, ServiceName: string, more = {}) =>
  ({
    ...at(index),
    ID: ++lastId,
    Kind: 'check',
    Node: 'n1',
    ServiceID: ServiceName,
    ServiceName,
    From: 'passing',
    To: 'critical',
    ...more,
  }) as HealthChange
const rowsOf = (sources: object) => grouped(eventsOf(sources)).map((row) => row.map(({ index }) => index))

test('a failed node is one event that names its services', () => {
  const health = [change(5, 'web', { Inherited: true }), change(5, 'db', { Inherited: true }), change(5, '')]
  expect(eventsOf({ health })).toMatchObject([{ affected: ['db', 'web'] }])
})

test('maintenance by an override is told once, and a shift of traffic is one row', () => {
  const override = (index: number, Node: string, part: string) => ({
    ...at(index),
    Kind: 'override',
    Name: 'web',
    Node,
    Fields: [part],
    To: '0',
  })
  const traffic = [
    override(9, 'n1', 'Weights'),
    override(9, 'n2', 'Weights'),
    override(5, 'n1', 'Maintenance'),
  ]
  const health = [6, 5].map((index) => change(index, 'web', { Kind: 'maintenance' }))
  expect(rowsOf({ health, traffic })).toEqual([[9, 9], [6], [5]])
})

test('many keys push out no other event, and their oldest says that there are more', () => {
  const sources = {
    keys: [edit(9), edit(7)],
    health: [change(3, 'web')],
    leaders: [{ ...at(8), Node: 'n1' }],
  }
  expect(eventsOf(sources, true)).toMatchObject([
    { isAtEdge: false },
    { kind: 'leaders' },
    { isAtEdge: true },
    { kind: 'health' },
  ])
})

test('failures of a service within a minute share a row, and so do many keys', () => {
  const health = [change(100, 'web'), change(99, 'db'), change(98, 'web'), change(10, 'web')]
  expect(rowsOf({ health })).toEqual([[100, 98], [99], [10]])
  expect(rowsOf({ keys: [305, 304, 303, 302, 301, 2, 1].map(edit) })).toEqual([
    [305, 304, 303, 302, 301],
    [2],
    [1],
  ])
})

test('a crash never shares a row with an orderly end, and a new check that starts is no event', () => {
  const end = (index: number, Cause: string) =>
    change(index, 'web', { Kind: 'deregistration', To: '', Cause })
  const health = [
    end(5, 'stopped'),
    end(4, 'crashed'),
    end(3, 'stopped'),
    change(2, 'web', { From: '', To: 'starting' }),
  ]
  expect(rowsOf({ health })).toEqual([[5, 3], [4]])
})

test('the overview has one line for flapping, and none for a sidecar that fails with its service', () => {
  const health = [
    change(900, 'web', { Kind: 'flapping', Node: '', ServiceID: '' }),
    change(900, 'web', { Kind: 'flapping' }),
    change(899, 'web'),
    change(800, 'db-sidecar-proxy'),
    change(799, 'db'),
    change(700, 'pay-sidecar-proxy'),
    change(100, 'web'),
  ]
  expect(essentials(eventsOf({ health })).map(({ index }) => index)).toEqual([900, 799, 700, 100])
})
