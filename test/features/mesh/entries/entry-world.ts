import { expect } from 'vitest'
import type { AccessControl } from '../../../../src/api/rights.ts'
import { floorLevel } from '../../../../src/domain/format-level.ts'
import { entryJson, entryLabel } from '../../../../src/features/mesh/entries/entry.ts'
import { entryTable } from '../../../../src/features/mesh/entries/table.ts'
import type { StateReader } from '../../../../src/state/index.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'

export const defaults = (Name: string, Protocol = 'http'): object => ({
  Kind: 'service-defaults',
  Name,
  Protocol,
})

export const router = (Name: string, Service: string): object => ({
  Kind: 'service-router',
  Name,
  Routes: [{ Match: { HTTP: { PathPrefix: '/api' } }, Destination: { Service } }],
})

export const labelsIn = (state: StateReader): readonly string[] =>
  state.table(entryTable).rows().all().map(entryLabel)

/** All entries as JSON, without their indexes. */
export function contentOf(state: StateReader): unknown {
  const all = state.table(entryTable).rows().all()
  return all.map((entry) => entryJson({ ...entry, createIndex: 0, modifyIndex: 0 }))
}

/** With access control, requests have the token `root` unless they name another. */
export function entryWorld(access?: AccessControl, level = floorLevel) {
  const world = registryWorld({ level }, access)
  const send = (line: string, body: object | string = '', token = 'root'): ReturnType<typeof ask> =>
    ask(world.api, line, { body, headers: { 'x-consul-token': token } })
  const put = async (...entries: readonly object[]): Promise<void> => {
    for (const entry of entries) expect((await send('PUT /v1/config', entry)).text).toBe('true')
  }
  return { ...world, send, put, labels: () => labelsIn(world.registry.state) }
}
