/** The data of older releases with a cluster key and enrolled hosts, as `record-secured.ts` wrote it. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { hostTable, invitationTable, securityTable } from '../../src/features/enrolment/tables.ts'
import { invite, lists, operate, operatorToken } from '../e2e/enrolment/secured-site.ts'
import { AgentProcess, agentFlags, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { memoryFolder } from '../support/memory-folder.ts'
import { claimSecuredNet, securedNet, type Secrets } from './record-secured.ts'
import { bytesOf, jsonOf, releasesSince, replay, saved, unpackInto } from './recorded.ts'

afterAll(await claimSecuredNet())

function newFolder(): string {
  const folder = memoryFolder('old-secured-')
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

function fileWith(text: string): string {
  const file = join(newFolder(), 'secret')
  writeFileSync(file, text)
  return file
}

async function start(at: number, name: string, flags: readonly string[]): Promise<AgentProcess> {
  const agent = new AgentProcess(`${securedNet}.${at}`, name, flags)
  onTestFailed(() => console.log(agent.output))
  onTestFinished(async () => {
    await agent.kill()
  })
  await agent.start()
  return agent
}

describe.each(releasesSince('0.12.0'))('the secured cluster of %s', (release) => {
  const secrets = jsonOf<Secrets>(release, 'secured')
  const unpack = (name: string): string => unpackInto(newFolder(), release, name)

  test('has the same state after its log, bit for bit', async () => {
    const { index, state: expected } = await saved(release, 'secured')
    let found: object | undefined
    await replay(unpack('secured'), (entry, state) => {
      if (entry.index !== index) return
      const { root } = state
      const tables = [root.table(securityTable), root.table(invitationTable), root.table(hostTable)]
      found = { rows: tables.map((table) => table.rows().size), isSame: bytesOf(state).equals(expected) }
    })
    expect(found).toEqual({ rows: [1, 2, 2], isSame: true })
  })

  test('keeps its tokens and its host, refuses the stolen one, and enrols another', async () => {
    const server = await start(1, 'secured', [
      '-server',
      '-bootstrap-expect=1',
      `-data-dir=${unpack('secured')}`,
      `-cluster-key-file=${fileWith(secrets.clusterKey)}`,
    ])
    await eventually('the level rises', async () => {
      const self = await operate<{ Stats: { raft: Record<string, string> } }>(server, 'GET /v1/agent/self')
      return self.Stats.raft['format_level'] === String(newestLevel)
    })
    expect(operatorToken(server)).toBe(secrets.operatorToken)

    // Without an invitation, only its data directory lets the host in.
    const host = await start(2, 'enrolled', [`-data-dir=${unpack('enrolled')}`])
    const colour = `/v1/kv/web/colour?token=${secrets.applicationToken}`
    expect(await eventually('the host reaches the server', () => host.get(colour))).toMatchObject([
      { Value: btoa('green') },
    ])
    expect((await host.api.request('PUT', '/v1/kv/web/colour')).status).toBe(403)
    await host.put(`/v1/agent/service/register?token=${secrets.applicationToken}`, {
      Name: 'web',
      ID: 'web-2',
    })
    await eventually('it has both instances', async () => {
      return (await host.get<unknown[]>('/v1/health/service/web?passing')).length === 2
    })

    const thief = ['agent', ...agentFlags(`${securedNet}.3`, 'stolen'), `-data-dir=${unpack('stolen')}`]
    expect((await run(thief)).stderr).toContain('stolen was removed from the cluster')

    await start(4, 'new', [`-data-dir=${newFolder()}`, `-invite-file=${fileWith(await invite(server))}`])
    await lists(host, 'enrolled new secured')
  })
})
