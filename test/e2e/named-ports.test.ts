/** Named ports, with the SDK and the command. */
import { expect, onTestFinished, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { startAgent } from '../../src/index.ts'
import { runWith } from '../cli/fake-environment.ts'

async function start(settings: Parameters<typeof startAgent>[0]) {
  const agent = await startAgent(settings, { log: () => {} })
  onTestFinished(() => agent.stop())
  return { agent, client: new Client({ address: agent.address }) }
}

test('programs register named ports and find instances by them', async () => {
  const { agent, client } = await start({})
  const flags = ['-name=api', '-address=10.0.0.1', '-named-port=http=80', '-named-port=admin=81']
  const environment = { CONSUL_HTTP_ADDR: agent.address }
  expect(await runWith(['services', 'register', ...flags], { environment })).toMatchObject({ code: 0 })
  const own = await client.register({
    name: 'api',
    address: '10.0.0.2',
    port: 8080,
    ports: { grpc: 9090 },
    check: false,
    drainMs: 0,
  })
  expect(await client.findService('api')).toMatchObject([
    { port: 80, ports: { http: 80, admin: 81 } },
    { port: 8080, ports: { default: 8080, grpc: 9090 } },
  ])
  expect(await client.findService('api', { port: 'grpc' })).toMatchObject([{ host: '10.0.0.2:9090' }])
  await own.close()
})
