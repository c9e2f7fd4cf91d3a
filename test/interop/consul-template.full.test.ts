/**
 * consul-template repeats a query at the leader if its answer is over 2 s old, and a busy server confirms a cache less often than
 * that. Its queries last a minute, so this test takes three.
 */
import { readFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { bundleWith } from '../../bench/bundles.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, need, Program } from './program.ts'

const net = await claimNet()
const folder = new Folder()
const server = new AgentProcess(`${net}.1`, 's', ['-dev'])
const agent = new AgentProcess(`${net}.2`, 'h', [`-data-dir=${folder.path}/h`, `-join=${server.host}`])
const names = Array.from({ length: 10 }, (_, at) => `name-${at}`)
const queries = 2 * names.length
/** The default of `max_stale` in consul-template. */
const maxStaleMs = 2_000
let consulTemplate: Program | undefined

const counts = { timedOut: 0, tooOld: 0, defaultReads: 0 }
/** Stands between consul-template and the agent. */
const counter = createServer((incoming, outgoing) => {
  const { url: path = '', method, headers } = incoming
  const query = new URL(path, 'http://agent').searchParams
  if (!query.has('stale')) counts.defaultReads++
  const forwarded = request({ host: agent.host, port: 8500, path, method, headers }, (reply) => {
    if (reply.headers['x-consul-index'] === query.get('index')) counts.timedOut++
    if (Number(reply.headers['x-consul-lastcontact']) > maxStaleMs) counts.tooOld++
    reply.pipe(outgoing.writeHead(reply.statusCode ?? 502, reply.headers))
  })
  incoming.pipe(forwarded.on('error', () => outgoing.destroy()))
})

afterAll(async () => {
  await Promise.all([consulTemplate?.stop(), agent.kill(), server.kill()])
  counter.close().closeAllConnections()
  folder.remove()
})

async function write(name: string, version: number): Promise<void> {
  await server.put(`/v1/kv/${name}`, String(version))
  await server.put('/v1/agent/service/register', { Name: name, Port: version })
}

async function cacheAgeMs(): Promise<number> {
  const { Stats } = await agent.get<{ Stats: { cache: { age: string } } }>('/v1/agent/self')
  return Number.parseInt(Stats.cache.age, 10)
}

test('under the longest interval, consul-template renders each change and rarely asks the leader', async () => {
  const install = ['install', 'github.com/hashicorp/consul-template@v0.41.1']
  const { code, stderr } = await run(install, { GOBIN: folder.path }, need('go'))
  expect(code, stderr).toBe(0)
  // Even one host is far too many.
  server.program = agent.program = bundleWith([
    ['features/cache/server/schedule.ts', 'hostsPerSecondMax', 0.1],
  ])
  await server.start()
  await agent.start()
  await eventually('the agent reaches the leader', () => agent.put('/v1/kv/ready'))
  for (const name of names) await write(name, 1)
  await new Promise<void>((resolve) => counter.listen(8500, `${net}.3`, resolve))

  const lines = names.map((name) => `{{ key "${name}" }} {{ range service "${name}" }}{{ .Port }}{{ end }}`)
  const file = join(folder.path, 'rendered')
  consulTemplate = new Program(
    join(folder.path, 'consul-template'),
    [`-template=${folder.write('template', lines.join('\n'))}:${file}`],
    { CONSUL_HTTP_ADDR: `${net}.3:8500` },
  )
  // Well below the minute after which a query that has missed a change would end.
  const renders = (version: number): Promise<unknown> =>
    eventually(
      `version ${version} is rendered`,
      async () => readFileSync(file, 'utf8') === names.map(() => `${version} ${version}`).join('\n'),
      20_000,
    )
  await renders(1)

  for (const version of [2, 3]) {
    await eventually(
      'the cache gets too old for consul-template',
      async () => (await cacheAgeMs()) > maxStaleMs,
    )
    const timedOut = counts.timedOut + (version - 1) * queries
    await eventually('the queries time out', async () => counts.timedOut >= timedOut, 200_000)
    for (const name of names) await write(name, version)
    await renders(version)
  }
  // Without the wait for a confirmation, a quarter of the queries would end too old.
  expect(counts.defaultReads, JSON.stringify(counts)).toBeLessThanOrEqual(3)
})
