/**
 * What programs find of a peer. The namespace `prod` exports `db` and `mail` to `default`, which has a `db` of its own, and
 * shares the name `mail`.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { becomes, create, send } from '../e2e/namespaces/world.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Peer, startBackend } from './mesh/grpc/peers.ts'
import { Folder, need, Program } from './program.ts'

const net = await claimNet()
const folder = new Folder()
const agent = new AgentProcess(`${net}.1`, 's', ['-dev', '-grpc-port=8502'])
const address = `${agent.host}:8500`
const [local, remote] = [`${net}.11`, `${net}.12`]

const register = (namespace: string, Name: string, Address: string, Port = 80) =>
  agent.put(`/ns/${namespace}/v1/agent/service/register`, {
    Name,
    Address,
    Port,
    Tags: ['blue'],
    Check: { TTL: '1h', Status: 'passing' },
  })

function start(...args: ConstructorParameters<typeof Program>): Program {
  const program = new Program(...args)
  onTestFailed(() => console.log(program.output.slice(-5_000)))
  onTestFinished(() => program.stop())
  return program
}

beforeAll(async () => {
  await agent.start()
  await create(agent, 'prod')
  await register('default', 'db', local)
  for (const name of ['db', 'mail']) await register('prod', name, remote)
  const { json } = await send(agent, 'POST /ns/prod/v1/peering/token', { PeerName: 'west' })
  await send(agent, 'POST /v1/peering/establish', { PeerName: 'east', ...json })
  await agent.put('/ns/prod/v1/peering/west', { Exports: ['*'] })
  await agent.put('/v1/peering/east', { SharedNames: ['mail'] })
  await becomes(() => agent.get('/v1/catalog/services?peer=east'), { db: ['blue'], mail: ['blue'] })
})
afterAll(async () => {
  await agent.kill()
  folder.remove()
})

test('our client names a peer, and finds a shared name', async () => {
  const client = new Client({ address })
  onTestFinished(() => client.close())
  const found = [
    client.findService('db'),
    client.findService('db', { peer: 'east' }),
    client.findService('mail'),
  ]
  expect(await Promise.all(found)).toMatchObject([
    [{ address: local }],
    [{ address: remote, peer: 'east' }],
    [{ address: remote, peer: 'east' }],
  ])
})

test('Prometheus finds a name that is not listed only in a job that names it and has no tags', async () => {
  const job = (job_name: string, discovery: object) => ({
    job_name,
    metrics_path: `/${job_name}`,
    consul_sd_configs: [{ server: address, ...discovery }],
  })
  const services = ['db', 'mail']
  const scrape_configs = [
    job('named', { services }),
    job('tagged', { services, tags: ['blue'] }),
    job('all', { tags: ['blue'] }),
  ]
  start('prometheus', [
    `--config.file=${folder.write('prometheus.yml', JSON.stringify({ scrape_configs }))}`,
    `--web.listen-address=${local}:9090`,
    `--storage.tsdb.path=${join(folder.path, 'data')}`,
  ])
  await becomes(async () => {
    const text = await (await fetch(`http://${local}:9090/api/v1/targets`)).text()
    return [...text.matchAll(/"scrapeUrl":"http:\/\/([^"]+)/g)].map(([, url = '']) => url).toSorted()
  }, [`${local}:80/all`, `${local}:80/named`, `${local}:80/tagged`, `${remote}:80/named`])
})

test(
  'consul-template names a peer only in `service`, and finds a shared name',
  { tags: 'full' },
  async () => {
    const install = ['install', 'github.com/hashicorp/consul-template@v0.41.1']
    const { code, stderr } = await run(install, { GOBIN: folder.path }, need('go'))
    expect(code, stderr).toBe(0)
    const lines = [
      ...['db', 'db?peer=east', 'mail'].map((name) => `{{ range service "${name}" }}{{ .Address }}{{ end }}`),
      '{{ range services "?peer=east" }}{{ .Name }} {{ end }}',
      '{{ range (node "s?peer=east").Services }}{{ .Address }}{{ end }}',
    ]
    const file = join(folder.path, 'rendered')
    const template = `-template=${folder.write('template', lines.join('\n'))}:${file}`
    start(join(folder.path, 'consul-template'), [template], { CONSUL_HTTP_ADDR: address })
    await becomes(
      async () => readFileSync(file, 'utf8').split('\n'),
      [local, remote, remote, 'consul db ', local],
    )
  },
)

test('a gRPC channel follows a shared name, and never falls back to a local instance', async () => {
  const backend = async (namespace: string, host: string) => {
    const { server, port } = await startBackend(namespace, host)
    onTestFinished(() => server.forceShutdown())
    await register(namespace, 'shop', host, port)
  }
  await agent.put('/v1/peering/east', { SharedNames: ['mail', 'shop'] })
  await backend('default', local)
  await backend('prod', remote)
  const flags = [`-http-addr=${address}`, `-grpc-addr=${agent.host}:8502`]
  const { stdout } = await run(['connect', 'grpc-bootstrap', ...flags])
  const program = new Peer('node', folder.write('bootstrap.json', stdout))
  onTestFinished(() => program.stop())
  const answers = () => program.call('shop', 4)

  await becomes(answers, { prod: 4 })
  await agent.put('/ns/prod/v1/agent/check/fail/service:shop')
  await becomes(answers, { UNAVAILABLE: 4 })
  await agent.put('/v1/peering/east', { SharedNames: ['mail'] })
  await becomes(answers, { default: 4 })
})
