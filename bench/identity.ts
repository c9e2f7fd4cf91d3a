/** What a simulated host is called, in gossip and in the catalog. */
import { hash } from 'node:crypto'

export interface Identity {
  readonly name: string
  readonly id: string
  readonly address: string
}

export function identityOf(number: number): Identity {
  return {
    name: `app-${number}-eu-west-1a`,
    // As long and as incompressible as a real ID.
    id: hash('md5', String(number)).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    address: `127.1.${Math.floor(number / 250)}.${1 + (number % 250)}`,
  }
}

export const serviceCount = 100
export const servicesOf = (number: number, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `service-${(number + at) % serviceCount}`)
