/** Nomad finds the agent of its host, registers the services of its jobs there, and fills templates from keys. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 's1', ['-dev'])
const address = `http://${net}.1:4646`
const folder = new Folder()
let nomad: Program | undefined

async function ask<T>(method: string, path: string, body?: object): Promise<T> {
  const reply = await fetch(`${address}/v1/${path}`, { method, ...(body && { body: JSON.stringify(body) }) })
  if (!reply.ok) throw new Error(`nomad: ${method} ${path}: ${reply.status} ${await reply.text()}`)
  return (await reply.json()) as T
}

const script = 'while read -r colour < local/colour; do echo "$colour"; exec sleep 3600; done'
const job = (count: number): object => ({
  Job: {
    ID: 'shop',
    Datacenters: ['dc1'],
    Constraints: [{ LTarget: '${attr.consul.dns.port}', Operand: '=', RTarget: '8600' }],
    TaskGroups: [
      {
        Name: 'web',
        Count: count,
        Services: [
          { Name: 'shop', PortLabel: '8080', AddressMode: 'host', Provider: 'consul', Tags: ['blue'] },
        ],
        Tasks: [
          {
            Name: 'web',
            Driver: 'raw_exec',
            Config: { command: '/bin/sh', args: ['-c', script] },
            Templates: [
              { EmbeddedTmpl: '{{ key "shop/colour" }}\n', DestPath: 'local/colour', ChangeMode: 'restart' },
            ],
            Resources: { CPU: 20, MemoryMB: 10 },
          },
        ],
      },
    ],
  },
})

const instances = async (): Promise<number> =>
  (await agent.get<unknown[]>('/v1/health/service/shop?passing&tag=blue')).length

beforeAll(async () => {
  await agent.start()
  await agent.put('/v1/kv/shop/colour', 'green')
  const config = `
    bind_addr = "${net}.1"
    data_dir  = "${join(folder.path, 'data')}"
    disable_update_check = true
    advertise { http = "${net}.1" rpc = "${net}.1" serf = "${net}.1" }
    consul { address = "${agent.host}:8500" }
    plugin "raw_exec" { config { enabled = true } }
    client {
      network_interface = "lo"
      # These ask the clouds for the machine that they run on.
      options { "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce" }
    }`
  nomad = new Program('nomad', ['agent', '-dev', `-config=${folder.write('nomad.hcl', config)}`])
  await nomad.ready(async () =>
    (await ask<{ Status: string }[]>('GET', 'nodes')).some(({ Status }) => Status === 'ready'),
  )
})
afterAll(async () => {
  // So it ends the programs of its jobs and removes their file systems.
  nomad?.signal('SIGINT')
  await nomad?.ended
  await agent.kill()
  folder.remove()
})

test("a job is placed with the agent's attributes, and its services follow the job", async () => {
  onTestFailed(() => console.log(nomad?.output, agent.output))
  await ask('POST', 'jobs', job(2))
  await eventually('two instances are registered', async () => (await instances()) === 2)
  await ask('POST', 'jobs', job(1))
  await eventually('one is left', async () => (await instances()) === 1)
  await ask('DELETE', 'job/shop')
  await eventually('none is left', async () => (await instances()) === 0)
  expect(nomad?.output).not.toMatch(/unable to fingerprint consul: attribute=(consul\\.dns|unique)/)
})
