/** Entries for tests of chains, as users write them. */
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import type { ConfigEntry } from '../../../../src/features/mesh/entries/entry.ts'
import { normalizeEntry } from '../../../../src/features/mesh/entries/normalize.ts'
import type { AccessControl } from '../../../../src/api/rights.ts'
import { registryWorld, type RegistryWorld } from '../../../support/api-world.ts'

export const entry = (Kind: string, Name: string, fields: object = {}): ConfigEntry =>
  normalizeEntry(decodeEntry({ Kind, Name, ...fields }))

export const allHttp = entry('proxy-defaults', 'global', { Config: { protocol: 'http' } })
export const speaks = (name: string, Protocol: string): ConfigEntry =>
  entry('service-defaults', name, { Protocol })
export const resolver = (name: string, fields: object): ConfigEntry => entry('service-resolver', name, fields)
export const redirect = (name: string, Service: string): ConfigEntry =>
  resolver(name, { Redirect: { Service } })
export const splitter = (name: string, ...Splits: readonly object[]): ConfigEntry =>
  entry('service-splitter', name, { Splits })
export const router = (name: string, ...destinations: readonly object[]): ConfigEntry =>
  entry('service-router', name, { Routes: destinations.map((Destination) => ({ Destination })) })

export interface MeshWorld extends RegistryWorld {
  /** Returns why the write was refused. */
  readonly put: (...entries: readonly ConfigEntry[]) => string | undefined
  readonly remove: (entry: ConfigEntry) => string | undefined
}

/** A server with the trust domain `td.consul`. */
export function meshWorld(access?: AccessControl): MeshWorld {
  const world = registryWorld({}, access)
  const { registry } = world
  let ids = 0
  registry.newId = () => `00000000-0000-4000-8000-${String(++ids).padStart(12, '0')}`
  registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'td' })
  const change = (changes: Parameters<typeof changeEntries>[0]): string | undefined => {
    const { result } = registry.apply(changeEntries(changes))
    return 'refused' in result ? result.refused : undefined
  }
  return {
    ...world,
    put: (...entries) => change(entries.map((put) => ({ put }))),
    remove: ({ kind, name }) => change([{ delete: { kind, name } }]),
  }
}
