/** Nomad runs a job with Envoy sidecars in bridge mode, with access control and its workloads' own tokens, as the manual says. */
import { randomUUID } from 'node:crypto'
import { copyFileSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { IsolatedHost } from '../isolated-host.ts'
import { Folder, need } from '../program.ts'

const host = new IsolatedHost()
const folder = new Folder()
const management = randomUUID()
const page = readFileSync(join(import.meta.dirname, '../../../docs/access-control.md'), 'utf8')
const [, nomadRules = ''] = /policy create -name=nomad -rules=- <<'END'\n([^]*?)^END$/m.exec(page) ?? []

const curl = ['--silent', '--show-error', '--fail-with-body', '--noproxy', '*', '--max-time', '20']

async function ask<T>(port: number, line: string, body?: object): Promise<T> {
  const [method = '', path = ''] = line.split(' ')
  const more = [
    ...(port === 8500 ? ['-H', `X-Consul-Token: ${management}`] : []),
    ...(body ? ['-d', JSON.stringify(body)] : []),
  ]
  return JSON.parse(
    await host.run('curl', ...curl, '-X', method, ...more, `http://127.0.0.1:${port}/v1/${path}`),
  ) as T
}
const askAgent = <T>(line: string, body?: object): Promise<T> => ask(8500, line, body)
const askNomad = <T>(line: string, body?: object): Promise<T> => ask(4646, line, body)

const plugins = join(folder.path, 'cni')

const sidecarTask = `
  sidecar_task {
    driver = "raw_exec"
    config {
      command = "${need('envoy')}"
      work_dir = "\${NOMAD_ALLOC_DIR}/.."
      args    = ["-c", "\${NOMAD_SECRETS_DIR}/envoy_bootstrap.json", "--concurrency", "1", "--disable-hot-restart"]
    }
    resources {
      cpu    = 20
      memory = 100
    }
  }`

const task = (script: string): string => `
  task "main" {
    driver = "raw_exec"
    config {
      command = "/bin/sh"
      args    = ["-c", "${script}"]
    }
    resources {
      cpu    = 20
      memory = 10
    }
  }`

const job = `
job "shop" {
  group "api" {
    network { mode = "bridge" }
    service {
      name = "api"
      port = "8080"
      check {
        expose   = true
        type     = "http"
        path     = "/index.html"
        interval = "1s"
        timeout  = "1s"
      }
      connect {
        sidecar_service {}
        ${sidecarTask}
      }
    }
    ${task('echo api > local/index.html; exec busybox httpd -f -p 127.0.0.1:8080 -h local')}
  }
  group "web" {
    network { mode = "bridge" }
    service {
      name = "web"
      connect {
        sidecar_service {
          proxy {
            upstreams {
              destination_name = "api"
              local_bind_port  = 9191
            }
          }
        }
        ${sidecarTask}
      }
    }
    ${task('exec sleep infinity')}
  }
}`

const transparentGroup = (name: string): string => `
  group "${name}" {
    network { mode = "bridge" }
    service {
      name = "${name}"
      port = "8080"
      connect {
        sidecar_service {
          proxy {
            transparent_proxy { uid = "0" }
          }
        }
        ${sidecarTask}
      }
    }
    ${task(`echo ${name} > local/index.html; exec busybox httpd -f -p 127.0.0.1:8080 -h local`)}
  }`

async function startAgent(): Promise<void> {
  const config = `
    acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", agent = "${management}", dns = "${management}" } }
    addresses { dns = "127.0.0.1 ${host.address}" }
    ports { grpc = 8502 }`
  const args = [
    'agent',
    '-dev',
    `-bind=${host.address}`,
    '-node=host',
    '-log-level=info',
    `-config-file=${folder.write('agent.hcl', config)}`,
  ]
  await host
    .start('proconsul', args)
    .ready(() => askAgent('PUT acl/policy', { Name: 'nomad', Rules: nomadRules }))
}

async function startNomad(): Promise<void> {
  const { SecretID } = await askAgent<{ SecretID: string }>('PUT acl/token', {
    Policies: [{ Name: 'nomad' }],
  })
  const config = `
    data_dir = "${join(folder.path, 'data')}"
    disable_update_check = true
    consul {
      address      = "127.0.0.1:8500"
      grpc_address = "127.0.0.1:8502"
      token        = "${SecretID}"
      service_identity {
        aud = ["consul.io"]
        ttl = "1h"
      }
    }
    plugin "raw_exec" { config { enabled = true } }
    client {
      network_interface = "eth0"
      cni_path          = "/usr/lib/cni:${plugins}"
      # These ask the clouds for the machine that they run on.
      options { "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce" }
    }`
  symlinkSync(need('proconsul'), join(folder.path, 'consul'))
  const path = `PATH=${[folder.path, process.env['PATH'], '/usr/sbin'].join(delimiter)}`
  const nomad = host.start('env', [
    path,
    need('nomad'),
    'agent',
    '-dev',
    '-log-level=info',
    `-config=${folder.write('nomad.hcl', config)}`,
  ])
  await nomad.ready(async () => (await askNomad<{ Status: string }[]>('GET nodes'))[0]?.Status === 'ready')
  const jwks = '-jwks-url=http://127.0.0.1:4646/.well-known/jwks.json'
  await host.run(
    'env',
    'CONSUL_HTTP_ADDR=127.0.0.1:8500',
    `CONSUL_HTTP_TOKEN=${management}`,
    need('nomad'),
    'setup',
    'consul',
    '-y',
    jwks,
  )
}

beforeAll(async () => {
  need('/usr/lib/cni/bridge')
  mkdirSync(plugins)
  copyFileSync(join(import.meta.dirname, 'consul-cni.sh'), join(plugins, 'consul-cni'))
  await host.ready()
  await startAgent()
  await startNomad()
})
beforeEach(() => {
  onTestFailed(async () => {
    const tasks = await host.run('sh', '-c', `tail ${folder.path}/data/alloc/*/alloc/logs/*.0 || true`)
    console.log(tasks, ...host.programs.map(({ output }) => `\n---\n${output.slice(-12_000)}`))
  })
})
afterAll(async () => {
  await host.stop()
  folder.remove()
})

/** Runs a command in the network of a group. */
async function runIn(jobId: string, group: string, ...command: readonly string[]): Promise<string> {
  const all = await askNomad<{ ID: string; TaskGroup: string }[]>(`GET job/${jobId}/allocations`)
  const network = all.find(({ TaskGroup }) => TaskGroup === group)?.ID ?? ''
  return host.run('ip', 'netns', 'exec', network, ...command)
}

/** What the task of `web` gets from its upstream. */
const callApi = (): Promise<string> => runIn('shop', 'web', 'curl', ...curl, 'http://127.0.0.1:9191/')

const intend = (Action: string): Promise<unknown> =>
  askAgent('PUT config', { Kind: 'service-intentions', Name: 'api', Sources: [{ Name: 'web', Action }] })

test('calls between the groups of a job follow the intentions, and its services end with it', async () => {
  await askAgent('PUT config', { Kind: 'service-defaults', Name: 'api', Protocol: 'http' })
  await intend('allow')
  await host.run('nomad', 'job', 'run', '-detach', folder.write('shop.hcl', job))
  await eventually('web reaches api', async () => (await callApi()) === 'api\n')
  expect(await askAgent('GET health/service/api?passing')).toHaveLength(1)
  await intend('deny')
  await eventually('web is denied', async () => (await callApi().catch(String)).includes('error: 403'))
  await askNomad('DELETE job/shop')
  await eventually(
    'the services are gone',
    async () => !/"(api|web)/.test(JSON.stringify(await askAgent('GET catalog/services'))),
  )
})

test('a job with transparent_proxy calls the virtual IP of another, while an intention allows it', async () => {
  const allow = (Action: string): Promise<unknown> =>
    askAgent('PUT connect/intentions/exact?source=front&destination=back', { Action })
  for (const name of ['front', 'back']) {
    const file = folder.write(`${name}.hcl`, `job "${name}" {${transparentGroup(name)}\n}`)
    await host.run('nomad', 'job', 'run', '-detach', file)
  }
  // Port 53 answers only if Nomad has found the agent's DNS address, and has passed it to the plugin.
  const lookup = ['dig', '+short', '+tries=1', `@${host.address}`, 'back.virtual.consul']
  const address = await eventually('back has a virtual IP', async () =>
    /^240\.\S+/.exec(await runIn('front', 'front', ...lookup).catch(String))?.at(0),
  )
  // Envoy runs as root here, so the rules let the calls of root pass.
  const asNobody = ['setpriv', '--reuid=65534']
  const call = (): Promise<string> =>
    runIn('front', 'front', ...asNobody, 'curl', ...curl, `http://${address}/`).catch(String)
  await allow('allow')
  await eventually('front reaches back', async () => (await call()) === 'back\n')
  await allow('deny')
  await eventually('Envoy closes the connection', async () => /Empty reply|reset by peer/.test(await call()))
})
