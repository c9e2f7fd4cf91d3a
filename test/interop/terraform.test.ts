/** Terraform keeps its state, and the lock on it, in the registry. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, need } from './program.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 's1', ['-dev'])
const folder = new Folder()
const configuration = `
terraform {
  backend "consul" {
    address = "${agent.host}:8500"
    scheme  = "http"
    path    = "terraform/state"
  }
}
resource "terraform_data" "large" { input = "\${var.name} \${join("", [for i in range(1000) : "${'x'.repeat(600)}"])}" }
variable "name" { type = string }
output "name" { value = substr(terraform_data.large.output, 0, 3) }
`

/** `terraform ARGS` of a colleague with a working copy of their own. */
function terraform(colleague: string, ...args: string[]): Promise<Outcome> {
  const directory = join(folder.path, colleague)
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'main.tf'), configuration)
  const quiet = {
    CHECKPOINT_DISABLE: '1',
    TF_CLI_CONFIG_FILE: folder.write('terraformrc', ''),
    TF_IN_AUTOMATION: '1',
    TF_INPUT: '0',
  }
  return run([`-chdir=${directory}`, ...args, '-no-color'], quiet, need('terraform'))
}

beforeAll(() => agent.start())
afterAll(async () => {
  await agent.kill()
  folder.remove()
})

test('colleagues share a state that is larger than a value may be, and only one can change it at a time', async () => {
  for (const colleague of ['ann', 'bob']) {
    expect(await terraform(colleague, 'init')).toMatchObject({ code: 0 })
  }
  expect(await terraform('ann', 'apply', '-auto-approve', '-var=name=one')).toMatchObject({
    code: 0,
    stderr: '',
  })
  expect(await terraform('bob', 'output', 'name')).toMatchObject({ code: 0, stdout: '"one"\n' })

  const session = JSON.parse(await agent.put('/v1/session/create', { LockDelay: '0s' })) as {
    ID: string
  }
  expect(
    await agent.put(
      `/v1/kv/terraform/state/.lock?acquire=${session.ID}&flags=3304740253564472344`,
      '{"ID":"x"}',
    ),
  ).toBe('true')
  const refused = await terraform('bob', 'apply', '-auto-approve', '-var=name=two')
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Error acquiring the state lock'),
  })
  await agent.put(`/v1/session/destroy/${session.ID}`)
  const changed = await terraform('bob', 'apply', '-auto-approve', '-lock-timeout=60s', '-var=name=two')
  expect(changed).toMatchObject({ code: 0, stderr: '' })
  expect(await terraform('ann', 'output', 'name')).toMatchObject({ code: 0, stdout: '"two"\n' })
})
