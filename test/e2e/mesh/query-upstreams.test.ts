import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { SimulatedEnvoy } from '../../support/simulated-envoy.ts'

const root = 'aaaaaaaa-0000-4000-8000-000000000001'
const signed = (path: string): string => `${path}?token=${root}`
const acl = (tokens = ''): string =>
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { ${tokens} agent = "${root}" } }`

test('an Envoy that restarts without servers keeps the instances of its prepared queries', async () => {
  const [net, folder] = [await claimNet(), mkdtempSync(join(tmpdir(), 'proconsul-query-upstreams-'))]
  const server = new AgentProcess(`${net}.1`, 'server', ['-dev', acl(`initial_management = "${root}",`)])
  const client = new AgentProcess(`${net}.2`, 'client', [
    `-data-dir=${folder}`,
    `-retry-join=${server.host}`,
    '-hcl=ports { grpc = 8502 }',
    acl(),
  ])
  onTestFinished(async () => {
    await Promise.all([server.kill(), client.kill()])
    rmSync(folder, { recursive: true })
  })
  await server.start()
  await client.start()
  await eventually('the authority signs', () => client.get(signed('/v1/agent/connect/ca/leaf/web')))
  const Address = `${net}.77`
  const Service = {
    Kind: 'connect-proxy',
    Service: 'db-proxy',
    Port: 1,
    Proxy: { DestinationServiceName: 'db' },
  }
  await server.put(signed('/v1/catalog/register'), { Node: 'db', Address, Service })
  await server.api.request('POST', signed('/v1/query'), {
    body: JSON.stringify({ Name: 'any-db', Service: { Service: 'db' } }),
  })
  const Upstreams = [{ DestinationType: 'prepared_query', DestinationName: 'any-db', LocalBindPort: 9_191 }]
  const Proxy = { DestinationServiceName: 'web', LocalServicePort: 8_080, Upstreams }
  await client.put(signed('/v1/agent/service/register'), {
    Kind: 'connect-proxy',
    Name: 'web-proxy',
    Port: 21_000,
    Proxy,
  })

  async function startsWithInstance(): Promise<boolean> {
    const envoy = new SimulatedEnvoy(`http://${client.host}:8502`, 'web-proxy', root)
    await eventually('Envoy is configured', () => envoy.isComplete).finally(() => envoy.close())
    return envoy.has('endpoints', Address)
  }
  await eventually('the query has been read', startsWithInstance)
  await server.kill('SIGKILL')
  expect(await startsWithInstance()).toBe(true)
})
