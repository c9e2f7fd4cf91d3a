/** Terraform's provider for Consul peers two clusters. `TERRAFORM_PLUGINS` names another folder with it. */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Peering } from '../../sdk/src/index.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, need } from './program.ts'

const plugins =
  process.env['TERRAFORM_PLUGINS'] ?? join(import.meta.dirname, '../../.peers/terraform-providers/plugins')
const net = await claimNet()
const east = new AgentProcess(`${net}.1`, 'east-1', ['-dev', '-datacenter=east'])
const west = new AgentProcess(`${net}.2`, 'west-1', ['-dev', '-datacenter=west'])
const folder = new Folder()

beforeAll(() => Promise.all([east.start(), west.start()]))
afterAll(async () => {
  await Promise.all([east.kill(), west.kill()])
  folder.remove()
})

async function terraform(...args: string[]): Promise<string> {
  const environment = {
    CHECKPOINT_DISABLE: '1',
    TF_CLI_CONFIG_FILE: folder.write('terraformrc', ''),
    TF_IN_AUTOMATION: '1',
    TF_INPUT: '0',
    TF_VAR_east: `${east.host}:8500`,
    TF_VAR_west: `${west.host}:8500`,
  }
  const { code, stdout, stderr } = await run(
    [`-chdir=${folder.path}`, ...args, '-no-color'],
    environment,
    need('terraform'),
  )
  expect(code, stderr + stdout).toBe(0)
  return stdout
}

const peeringsOf = (agent: AgentProcess): Promise<Peering[]> => agent.get('/v1/peerings')

test('a token and a peering apply, leave a second plan empty, and are destroyed', async () => {
  copyFileSync(join(import.meta.dirname, 'peering.tf'), join(folder.path, 'main.tf'))
  await terraform('init', `-plugin-dir=${plugins}`)
  await terraform('apply', '-auto-approve')
  expect(JSON.parse(await terraform('output', '-json'))).toMatchObject({
    server_addresses: { value: [`${east.host}:8303`] },
    peers: { value: ['west'] },
  })
  await eventually('the link is up', async () => (await peeringsOf(west))[0]?.State === 'ACTIVE')
  await terraform('plan', '-detailed-exitcode')
  await terraform('destroy', '-auto-approve')
  expect(await peeringsOf(west)).toEqual([])
})
