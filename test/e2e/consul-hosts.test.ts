/** A client agent takes over the data directory and configuration of a real Consul client (in test/releases/consul). */
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()

// One of the checks asks Docker.
vi.stubEnv('DOCKER_HOST', 'unix:///nonexistent/docker.sock')
const samples = join(import.meta.dirname, '../releases/consul')
const management = '11111111-2222-3333-4444-555555555555'

/** With other addresses. Returns the content of each file by its path. */
function copyTo(folder: string, from: string, host: string): ReadonlyMap<string, string> {
  const files = readdirSync(from, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const copies = files.map((entry) => {
    const path = join(entry.parentPath, entry.name).slice(from.length + 1)
    const content = readFileSync(join(from, path), 'utf8').replaceAll('127.0.92.2', host)
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), content)
    return [path, content] as const
  })
  return new Map(copies)
}

interface Named {
  readonly Service?: { readonly ID: string; readonly Port: number; readonly Tags: readonly string[] | null }
  readonly Check?: { readonly CheckID: string }
}

test.each(['1.8.7', '1.21.4'])(
  'the host of a Consul %s client keeps its identity, services, checks and tokens',
  async (release) => {
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-host-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const host = `${net}.2`
    const files = copyTo(folder, join(samples, `${release}-client`), host)
    const config = JSON.parse(files.get('config.json') as string) as { readonly encrypt: string }
    writeFileSync(
      join(folder, 'config.json'),
      JSON.stringify({ ...config, data_dir: join(folder, 'data'), retry_join: [`${net}.1`] }),
    )
    // Whoever has no token may do nothing.
    const acl = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}" } }`
    const server = new AgentProcess(`${net}.1`, 'server-1', [
      '-server',
      '-bootstrap-expect=1',
      `-data-dir=${join(folder, 'server')}`,
      `-encrypt=${config.encrypt}`,
      `-hcl=${acl}`,
    ])
    const client = new AgentProcess(host, 'invented-client', [`-config-file=${join(folder, 'config.json')}`])
    onTestFinished(() => Promise.all([client, server].map((agent) => agent.kill())).then(() => {}))
    onTestFailed(() => console.log(server.output, client.output))
    await server.start()
    const connection = [`-http-addr=${server.host}:8500`, `-token=${management}`]
    await eventually('the first token exists', async () => {
      return (await run(['acl', 'token', 'list', ...connection])).code === 0
    })
    copyFileSync(join(samples, `${release}.snap`), join(folder, 'consul.snap'))
    const restored = await run(['snapshot', 'restore', ...connection, join(folder, 'consul.snap')])
    expect(restored).toMatchObject({ code: 0 })
    const { tokens } = JSON.parse(readFileSync(join(samples, `${release}.json`), 'utf8')) as {
      readonly tokens: Readonly<Record<string, string>>
    }
    const headers = { 'X-Consul-Token': tokens['management'] as string }
    // So everything that the catalog has later was registered by the client.
    const body = JSON.stringify({ Node: 'invented-client' })
    expect((await server.api.request('PUT', '/v1/catalog/deregister', { headers, body })).status).toBe(200)
    await client.start()

    const ask = async <T>(agent: AgentProcess, path: string): Promise<T> => {
      const { status, body } = await agent.api.request('GET', path, { headers })
      if (status !== 200) throw new Error(`${path}: ${status} ${body.toString()}`)
      return JSON.parse(body.toString()) as T
    }
    const left = [...files].filter(([path]) => /^data\/(?:services|checks)\/\w{32,}$/.test(path))
    const records = left.map(([, content]) => JSON.parse(content) as Named)
    const services = records.flatMap(({ Service }) => Service ?? [])
    const checks = records.flatMap(({ Check }) => Check?.CheckID ?? [])
    expect(services.length).toBeGreaterThan(2)
    expect(checks.length).toBeGreaterThan(10)

    interface Entry {
      readonly Node: { readonly ID: string }
      readonly Services: Readonly<Record<string, { readonly Port: number; readonly Tags: readonly string[] }>>
    }
    await eventually('the agent has registered everything with its own tokens', async () => {
      const { Node, Services } = await ask<Entry>(server, '/v1/catalog/node/invented-client')
      expect(Node.ID).toBe(files.get('data/node-id'))
      const expected = services.map(({ ID, Port, Tags }) => [ID, { ID, Port, Tags: Tags ?? [] }] as const)
      expect(Services).toMatchObject(Object.fromEntries(expected))
      expect(Object.keys(Services).toSorted()).toEqual(
        [...services.map(({ ID }) => ID), 'invented-from-file'].toSorted(),
      )
      const known = await ask<readonly { readonly CheckID: string }[]>(
        server,
        '/v1/health/node/invented-client',
      )
      expect(known.map(({ CheckID }) => CheckID).toSorted()).toEqual(
        [...checks, 'invented-file-check', 'serfHealth'].toSorted(),
      )
      return true
    })
    const own = await ask<Readonly<Record<string, { readonly Status: string; readonly Notes: string }>>>(
      client,
      '/v1/agent/checks',
    )
    expect(own['invented-web-ttl']?.Status).toBe('warning')
    expect(own['_service_maintenance:invented-plain']?.Notes).toBe('invented reason')
  },
)
