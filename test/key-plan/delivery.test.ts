import { expect, test } from 'vitest'
import { deliveryOf } from '../../src/key-plan/delivery.ts'

test.each(['Node', 'Address', 'AccessorID'])(
  'a current reader does not hide an outdated one with another %s',
  (field) => {
    const current = { Node: 'a', Address: '10.0.0.1', AccessorID: 'b', UpToDate: true }
    const readers = [current, { ...current, [field]: 'other', UpToDate: false }]
    expect(deliveryOf(new Map([['key', readers]]), new Map())).toMatchObject({ receivers: 1, outdated: 1 })
  },
)
