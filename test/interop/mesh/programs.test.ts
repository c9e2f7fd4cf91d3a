/** Programs of others use the mesh of our agent: Consul's own proxy, Traefik, and Nomad with Envoy. */
import { symlinkSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { Folder, need, Program } from '../program.ts'
import { call, EnvoyMesh, httpApplication } from './envoy-mesh.ts'

const mesh = new EnvoyMesh(await claimNet())
const { host, agent } = mesh
const folder = new Folder()
const Checks = [{ TTL: '1h', Status: 'passing' }]
const running: (ProxyProcess | Program)[] = []

const statusAt = (port: number): Promise<number> =>
  call({ host, port, headers: { host: 'site.test' } }).then(
    ({ status }) => status,
    () => 0,
  )

beforeAll(async () => {
  await mesh.start()
  await mesh.serve(httpApplication('db'), 8000)
  await mesh.register('db', {
    Port: 8000,
    Connect: { SidecarService: { Checks, Proxy: { LocalServiceAddress: host } } },
  })
  await mesh.register('web', {
    Port: 8001,
    Connect: { SidecarService: { Checks, Proxy: { Upstreams: [mesh.upstream('db', 9000)] } } },
  })
  for (const service of ['db', 'web'])
    running.push(new ProxyProcess(host, [`-sidecar-for=${service}`], need('consul')))
})
beforeEach(() => {
  onTestFailed(() =>
    console.log(agent.output, ...running.map(({ output }) => `\n---\n${output.slice(-8_000)}`)),
  )
})
afterAll(async () => {
  await Promise.all(running.map((each) => ('kill' in each ? each.kill() : each.stop())))
  await mesh.stop()
  folder.remove()
})

test("Consul's proxies follow intentions and a new root", async () => {
  await mesh.intend('db', { web: 'allow' })
  await eventually('web reaches db', async () => (await statusAt(9000)) === 200)
  await agent.put('/v1/connect/ca/configuration', {
    Provider: 'consul',
    Config: { PrivateKeyType: 'ec', PrivateKeyBits: 384 },
  })
  running.push(new ProxyProcess(host, ['-service=laptop', `-upstream=db:${host}:9001`], need('consul')))
  await mesh.intend('db', { laptop: 'allow' })
  await eventually('a leaf of the new root reaches db', async () => (await statusAt(9001)) === 200)
  await eventually('web is denied', async () => (await statusAt(9000)) === 0)
  expect(await statusAt(9001)).toBe(200)
})

test('Traefik calls a sidecar once an intention allows it', async () => {
  const Tags = [
    'traefik.enable=true',
    'traefik.consulcatalog.connect=true',
    'traefik.http.routers.site.rule=Host(`site.test`)',
  ]
  const SidecarService = { Checks, Proxy: { LocalServiceAddress: host } }
  await mesh.register('site', { Port: 8000, Tags, Connect: { SidecarService } })
  running.push(new ProxyProcess(host, ['-sidecar-for=site']))
  const config = `
entryPoints: { web: { address: "${host}:8080" } }
global: { checkNewVersion: false, sendAnonymousUsage: false }
providers:
  consulCatalog: { watch: true, connectAware: true, exposedByDefault: false, endpoint: { address: "${host}:8500" } }
`
  const traefik = new Program('traefik', [`--configFile=${folder.write('traefik.yml', config)}`])
  running.push(traefik)
  await traefik.ready(async () => (await statusAt(8080)) >= 500)
  await mesh.intend('site', { traefik: 'allow' })
  await eventually('it reaches the site', async () => (await statusAt(8080)) === 200)
  expect(await call({ host, port: 8080, headers: { host: 'site.test' } })).toMatchObject({ body: 'db' })
})

const Resources = { CPU: 20, MemoryMB: 200 }
const envoyArguments = [
  '-c',
  '${NOMAD_SECRETS_DIR}/envoy_bootstrap.json',
  '--concurrency',
  '1',
  '--disable-hot-restart',
]

/** Without a bridge, Nomad runs no sidecars. So the service speaks mutual TLS through our proxy. */
const job = {
  ID: 'shop',
  Datacenters: ['dc1'],
  TaskGroups: [
    {
      Name: 'entrance',
      Networks: [{ Mode: 'host' }],
      Services: [
        {
          Name: 'entrance',
          Connect: {
            Gateway: {
              Proxy: {
                EnvoyGatewayNoDefaultBind: true,
                EnvoyGatewayBindAddresses: { default: { Address: host, Port: 9080 } },
              },
              Ingress: { Listeners: [{ Port: 9080, Protocol: 'tcp', Services: [{ Name: 'shop' }] }] },
            },
            SidecarTask: {
              Driver: 'raw_exec',
              Env: { CONSUL_GRPC_ADDR: `${host}:8502` },
              Config: { command: need('envoy'), args: envoyArguments },
              Resources,
            },
          },
        },
      ],
    },
    {
      Name: 'shop',
      Services: [
        { Name: 'shop', PortLabel: '8443', Address: host, TaskName: 'shop', Connect: { Native: true } },
      ],
      Tasks: [
        {
          Name: 'shop',
          Driver: 'raw_exec',
          Config: {
            command: need('proconsul'),
            args: [
              'connect',
              'proxy',
              `-http-addr=${host}:8500`,
              '-service=shop',
              `-listen=${host}:8443`,
              `-service-addr=${host}:8000`,
            ],
          },
          Resources,
        },
      ],
    },
  ],
}

test('Nomad runs an ingress gateway and a service of the mesh, with our program as consul', async () => {
  symlinkSync(need('proconsul'), join(folder.path, 'consul'))
  const config = `
    bind_addr = "${host}"
    data_dir  = "${join(folder.path, 'data')}"
    disable_update_check = true
    advertise { http = "${host}" rpc = "${host}" serf = "${host}" }
    consul { address = "${host}:8500" }
    plugin "raw_exec" { config { enabled = true } }
    client {
      network_interface = "lo"
      # These ask the clouds for the machine that they run on.
      options { "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce" }
    }`
  const path = `PATH=${folder.path}${delimiter}${process.env['PATH']}`
  const nomad = new Program('env', [
    path,
    need('nomad'),
    'agent',
    '-dev',
    `-config=${folder.write('nomad.hcl', config)}`,
  ])
  running.push(nomad)
  onTestFinished(async () => {
    // So it ends the programs of its jobs and removes their file systems.
    nomad.signal('SIGINT')
    await nomad.ended
  })
  const api = `http://${host}:4646/v1`
  await nomad.ready(async () => (await (await fetch(`${api}/nodes`)).text()).includes('"ready"'))
  const reply = await fetch(`${api}/jobs`, { method: 'POST', body: JSON.stringify({ Job: job }) })
  expect([reply.status, await reply.text()]).toEqual([200, expect.anything()])
  await mesh.intend('shop', { entrance: 'allow' })
  await eventually('the gateway leads to the service', async () => (await statusAt(9080)) === 200)
  await mesh.intend('shop', { entrance: 'deny' })
  await eventually('it is denied', async () => (await statusAt(9080)) === 0)
  await fetch(`${api}/job/shop`, { method: 'DELETE' })
  await eventually(
    'both are gone',
    async () => !/shop|entrance/.test(JSON.stringify(await agent.get('/v1/agent/services'))),
  )
})
