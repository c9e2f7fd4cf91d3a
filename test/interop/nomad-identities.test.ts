/** Nomad's workloads log in with their identities, set up as `docs/access-control.md` says, with default policy `deny`. */
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, need, Program } from './program.ts'

const net = await claimNet()
const host = `${net}.1`
const management: string = randomUUID()
const acl = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}" } }`
const agent = new AgentProcess(host, 's1', ['-dev', `-hcl=${acl}`])
const folder = new Folder()
const page = readFileSync(join(import.meta.dirname, '../../docs/access-control.md'), 'utf8')
const [, nomadRules = ''] = /policy create -name=nomad -rules=- <<'END'\n([^]*?)^END$/m.exec(page) ?? []
let policyId = ''
let nomad: Program | undefined

async function ask<T>(port: number, line: string, body?: object | string, token = management): Promise<T> {
  const [method = '', path = ''] = line.split(' ')
  const reply = await fetch(`http://${host}:${port}/v1/${path}`, {
    method,
    headers: { 'X-Consul-Token': token },
    ...(body && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  })
  if (!reply.ok) throw new Error(`${line}: ${reply.status} ${await reply.text()}`)
  return (await reply.json()) as T
}
const askAgent = <T>(line: string, body?: object | string, token?: string): Promise<T> =>
  ask(8500, line, body, token)
const askNomad = <T>(line: string, body?: object): Promise<T> => ask(4646, line, body, '')

interface Token {
  readonly SecretID: string
  readonly AuthMethod?: string
  readonly Roles?: readonly { readonly Name: string }[]
  readonly ServiceIdentities?: readonly { readonly ServiceName: string }[]
}

const logins = async (): Promise<readonly Token[]> =>
  (await askAgent<Token[]>('GET acl/tokens')).filter(({ AuthMethod }) => AuthMethod === 'nomad-workloads')

const instances = async (): Promise<number> =>
  (await askAgent<unknown[]>('GET health/service/shop?passing')).length

async function setUp(...flags: readonly string[]): Promise<void> {
  const environment = { CONSUL_HTTP_ADDR: `${host}:8500`, CONSUL_HTTP_TOKEN: management }
  const jwks = `-jwks-url=http://${host}:4646/.well-known/jwks.json`
  const outcome = await run(['setup', 'consul', '-y', jwks, ...flags], environment, need('nomad'))
  expect(outcome, outcome.stdout + outcome.stderr).toMatchObject({ code: 0 })
}

const report = join(folder.path, 'report')
const job = {
  ID: 'shop',
  Datacenters: ['dc1'],
  TaskGroups: [
    {
      Name: 'web',
      Services: [{ Name: 'shop', PortLabel: '8080', AddressMode: 'host', Provider: 'consul' }],
      Tasks: [
        {
          Name: 'web',
          Driver: 'raw_exec',
          Consul: {},
          Config: {
            command: '/bin/sh',
            args: ['-c', `echo $(cat local/colour secrets/consul_token) > ${report}; exec sleep 3600`],
          },
          Templates: [{ EmbeddedTmpl: '{{ key "shop/colour" }}\n', DestPath: 'local/colour' }],
          Resources: { CPU: 20, MemoryMB: 10 },
        },
      ],
    },
  ],
}

beforeAll(async () => {
  await agent.start()
  await eventually('the management token works', () => askAgent('PUT kv/shop/colour', 'green'))
  const own = await askAgent<Token>('PUT acl/token', {
    NodeIdentities: [{ NodeName: 's1', Datacenter: 'dc1' }],
  })
  const body = JSON.stringify({ Token: own.SecretID })
  await agent.api.request('PUT', '/v1/agent/token/agent', { headers: { 'x-consul-token': management }, body })
  // Until the job stops, Nomad's own token can neither read the key nor register the service.
  const Rules = `${nomadRules} service "shop" { policy = "read" }`
  policyId = (await askAgent<{ ID: string }>('PUT acl/policy', { Name: 'nomad', Rules })).ID
  const { SecretID } = await askAgent<Token>('PUT acl/token', { Policies: [{ Name: 'nomad' }] })
  const config = `
    bind_addr = "${host}"
    data_dir  = "${join(folder.path, 'data')}"
    disable_update_check = true
    advertise { http = "${host}" rpc = "${host}" serf = "${host}" }
    consul {
      address = "${host}:8500"
      token   = "${SecretID}"
      service_identity {
        aud = ["consul.io"]
        ttl = "1h"
      }
      task_identity {
        aud = ["consul.io"]
        ttl = "1h"
      }
    }
    plugin "raw_exec" { config { enabled = true } }
    client {
      network_interface = "lo"
      # These ask the clouds for the machine that they run on.
      options { "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce" }
    }`
  nomad = new Program('nomad', ['agent', '-dev', `-config=${folder.write('nomad.hcl', config)}`])
  await nomad.ready(async () =>
    (await askNomad<{ Status: string }[]>('GET nodes')).some(({ Status }) => Status === 'ready'),
  )
})
afterAll(async () => {
  // So it ends the programs of its jobs and removes their file systems.
  nomad?.signal('SIGINT')
  await nomad?.ended
  await agent.kill()
  folder.remove()
})

test('a service and a task get tokens of their own, which end with the job', async () => {
  onTestFailed(() => console.log(nomad?.output, agent.output))
  await setUp()
  await askNomad('POST jobs', { Job: job })
  await eventually('the service is registered', async () => (await instances()) === 1)
  await eventually('the task runs', async () => readFileSync(report, 'utf8').endsWith('\n'))

  const [colour, secret] = readFileSync(report, 'utf8').trim().split(' ')
  expect(colour).toBe('green')
  const tokens = await logins()
  expect(tokens).toHaveLength(2)
  expect(tokens.find(({ SecretID }) => SecretID === secret)).toMatchObject({
    Roles: [{ Name: 'nomad-default-tasks' }],
  })
  const ofService = tokens.find(({ SecretID }) => SecretID !== secret)
  expect(ofService).toMatchObject({ ServiceIdentities: [{ ServiceName: 'shop' }] })
  await expect(askAgent('PUT kv/shop/colour', 'red', secret)).rejects.toThrow('403')
  await expect(askAgent('GET kv/shop/colour', undefined, ofService?.SecretID)).rejects.toThrow('403')

  // Nomad removes services with its own token.
  await askAgent(`PUT acl/policy/${policyId}`, { Name: 'nomad', Rules: nomadRules })
  await askNomad('DELETE job/shop')
  await eventually('the service is gone', async () => (await instances()) === 0)
  await eventually('the tokens are gone', async () => (await logins()).length === 0)
})

test("Nomad's setup can be repeated and undone", async () => {
  await setUp()
  await setUp()
  expect(await askAgent('GET acl/binding-rules')).toHaveLength(2)
  await setUp('-destroy')
  expect(await askAgent('GET acl/auth-methods')).toEqual([])
  expect(await askAgent('GET acl/roles')).toEqual([])
})
