/** Traefik routes to services of the catalog, and as keys say. */
import { createServer, request as ask } from 'node:http'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 's1', ['-dev'])
const entry = { host: `${net}.2`, port: 8080 }
const folder = new Folder()
const pages = ['one', 'two'].map((name, at) => ({
  name,
  address: `${net}.${11 + at}`,
  server: createServer((_, response) => response.end(name)),
}))
let traefik: Program | undefined

/** What the browser of a user gets who opens `http://HOST/`. */
function open(host: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = ask({ ...entry, headers: { host } }, (response) => {
      let body = ''
      response.on('data', (chunk) => (body += String(chunk)))
      response.on('end', () => resolve(`${response.statusCode} ${body.trim()}`))
    })
    request.on('error', reject).end()
  })
}

beforeAll(async () => {
  await agent.start()
  for (const { server, address } of pages)
    await new Promise<void>((resolve) => server.listen(80, address, resolve))
  await agent.put('/v1/kv/traefik/http/routers/key/rule', 'Host(`key.test`)')
  await agent.put('/v1/kv/traefik/http/routers/key/service', 'key')
  await agent.put(
    '/v1/kv/traefik/http/services/key/loadBalancer/servers/0/url',
    `http://${pages[0]?.address}`,
  )
  const config = `
entryPoints: { web: { address: "${entry.host}:${entry.port}" } }
global: { checkNewVersion: false, sendAnonymousUsage: false }
providers:
  consulCatalog: { watch: true, exposedByDefault: false, endpoint: { address: "${agent.host}:8500" } }
  consul: { rootKey: traefik, endpoints: ["${agent.host}:8500"] }
`
  traefik = new Program('traefik', [`--configFile=${folder.write('traefik.yml', config)}`])
  await traefik.ready(() => open('absent.test'))
})
afterAll(async () => {
  await traefik?.stop()
  for (const { server } of pages) server.close()
  await agent.kill()
  folder.remove()
})

test('routes follow instances and their checks', async () => {
  onTestFailed(() => console.log(traefik?.output, agent.output))
  for (const { name, address } of pages) {
    await agent.put('/v1/agent/service/register', {
      ID: name,
      Name: 'shop',
      Address: address,
      Port: 80,
      Tags: ['traefik.enable=true', 'traefik.http.routers.shop.rule=Host(`shop.test`)'],
      Check: { CheckID: name, TTL: '1h', Status: 'passing' },
    })
  }
  const answers = new Set<string>()
  await eventually(
    'both instances are asked',
    async () => answers.add(await open('shop.test')).has('200 two') && answers.has('200 one'),
  )
  await agent.put('/v1/agent/check/fail/one')
  await eventually('only the healthy one is asked', async () => {
    return (await open('shop.test')) === '200 two' && (await open('shop.test')) === '200 two'
  })
  await agent.put('/v1/agent/service/deregister/one')
  await agent.put('/v1/agent/service/deregister/two')
  expect(await eventually('the route is gone', async () => (await open('shop.test')).startsWith('404'))).toBe(
    true,
  )
})

test('routes follow keys', async () => {
  onTestFailed(() => console.log(traefik?.output, agent.output))
  await eventually('the route leads to the first', async () => (await open('key.test')) === '200 one')
  await agent.put(
    '/v1/kv/traefik/http/services/key/loadBalancer/servers/0/url',
    `http://${pages[1]?.address}`,
  )
  await eventually('the route leads to the second', async () => (await open('key.test')) === '200 two')
})
