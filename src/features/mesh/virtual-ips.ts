/** The virtual IP of each service in the mesh, and its records as Consul's snapshots have them. */
import { fieldsOf, textOf } from '../../formats/msgpack/value.ts'
import { field, internal, record, stamps, within } from '../../records/record.ts'
import { count, flag, text, type Type, type TypeOf } from '../../records/types.ts'
import type { Query, StateReader } from '../../state/reader.ts'
import type { RowReader } from '../../state/schema/rows.ts'
import type { TableRef } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'

/** The offset from 240.0.0.0. Consul writes it as an IPv4-mapped IPv6 address. */
const offset: Type<number> = {
  ...count,
  read: (value) => (Buffer.isBuffer(value) && value.length >= 4 ? value.readUInt32BE(value.length - 4) : 0),
  write(number) {
    const bytes = Buffer.alloc(16).fill(0xff, 10, 12)
    bytes.writeUInt32BE(number, 12)
    return bytes
  },
}

/** A Consul snapshot may contain peered services. They keep their addresses, but are never looked up. */
const peeredName = record({ name: field('ServiceName', within('Name', text)), peer: field('Peer', text) })

const owner: typeof peeredName = {
  ...peeredName,
  // Before release 1.13, Consul stored only the name.
  read: (value) => ({ ...peeredName.read(value), ...(nameIn(value) && { name: nameIn(value) }) }),
  unread: () => [],
}

const nameIn = (value: Parameters<typeof fieldsOf>[0]): string => textOf(fieldsOf(value)['Name'])

export const virtualIpRecord = record({
  service: field('Service', owner),
  offset: field('IP', offset),
  ...stamps,
})

export const freeIpRecord = record({
  offset: field('IP', offset),
  /** This is not a free address, but the highest one that was ever assigned. */
  isCounter: field('IsCounter', flag),
  createIndex: internal(count),
  modifyIndex: internal(count),
})

export type VirtualIp = TypeOf<typeof virtualIpRecord>
export type FreeIp = TypeOf<typeof freeIpRecord>

export const virtualIps: TableRef<VirtualIp, never, 'offset'> = { name: 'virtual IP' }
export const freeIps: TableRef<FreeIp, never, never> = { name: 'free virtual IP' }

export function virtualIpKey(service: string, peer = ''): string {
  return `${peer}/${service}`
}

export function addressOf({ offset: number }: Pick<VirtualIp, 'offset'>): string {
  return [240 + (number >>> 24), (number >>> 16) & 255, (number >>> 8) & 255, number & 255].join('.')
}

/** Hashes fill 240.128.0.0/9. Counted addresses stay below it. */
const firstHashedOffset = 2n ** 23n
const hashedCount = 2n ** 23n

/** FNV-1a with 64 bits, folded. It is part of the format: every server must compute the same address. */
export function hashedOffset(service: string, attempt: number): number {
  let hash = 0xcbf29ce484222325n
  for (const byte of Buffer.from(`${attempt} ${foldCase(service)} `))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  return Number(firstHashedOffset + ((hash ^ (hash >> 32n)) % hashedCount))
}

/** More than one only in data from Consul, which can assign an address twice after a restore. */
export function ownersOf(rows: RowReader<VirtualIp, never, 'offset'>, number: number): readonly VirtualIp[] {
  return rows.where('offset', String(number))
}

/** Undefined if the service has none. */
export function virtualIpQuery(
  state: Pick<StateReader, 'table'>,
  service: string,
): Query<string | undefined> {
  const { key, topics, run } = state.table(virtualIps).get(virtualIpKey(service))
  return {
    key,
    topics,
    run() {
      const { index, value } = run()
      return { index, value: value && addressOf(value) }
    },
  }
}
