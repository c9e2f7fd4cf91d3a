/** The data of older releases with namespaces, as `record-namespaces.ts` wrote it. */
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { memoryFolder } from '../support/memory-folder.ts'
import { bytesOf, expectAnswers, jsonOf, releasesSince, replay, saved, unpackInto } from './recorded.ts'

const net = await claimNet()

describe.each(releasesSince('0.9.0'))('the namespaces of %s', (release) => {
  function unpack(name: string): string {
    const folder = memoryFolder('old-namespaces-')
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    return unpackInto(folder, release, name)
  }

  async function start(host: number, name: string, flags: readonly string[]): Promise<AgentProcess> {
    const agent = new AgentProcess(`${net}.${host}`, name, [`-data-dir=${unpack(name)}`, ...flags])
    onTestFinished(async () => {
      await agent.kill()
    })
    await agent.start()
    return agent
  }

  test('have the same state after a snapshot and the log, bit for bit', async () => {
    const { index, state: expected } = await saved(release, 'namespaces')
    const dataDir = unpack('namespaces')
    expect(readdirSync(join(dataDir, 'raft/snapshots'))).not.toEqual([])
    let found: object | undefined
    await replay(dataDir, (entry, state) => {
      if (entry.index === index)
        found = { names: [...state.others.keys()], isSame: bytesOf(state).equals(expected) }
    })
    expect(found).toEqual({ names: ['beta', 'dev', 'prod'], isSame: true })
  })

  test('give the same answers at a client without servers, at a server, and after a restore', async () => {
    const client = await start(2, 'dev-host', ['-hcl=default_namespace = "dev"'])
    await expectAnswers(client, jsonOf(release, 'dev-host'))

    const server = await start(1, 'namespaces', ['-server', '-bootstrap-expect=1'])
    await eventually('the level rises', async () => {
      const { Stats } = await server.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')
      return Stats.raft['format_level'] === String(newestLevel)
    })
    await expectAnswers(server, jsonOf(release, 'namespaces'))

    await server.put('/ns/prod/v1/kv/colour', 'later')
    expect((await server.api.request('DELETE', '/v1/namespace/dev', { query: 'force' })).status).toBe(200)
    const body = readFileSync(join(import.meta.dirname, release, 'namespaces.snap'))
    expect((await server.api.request('PUT', '/v1/snapshot', { body })).status).toBe(200)
    await expectAnswers(server, jsonOf(release, 'namespaces'))
  })
})
