/** Client agents change their cluster under ACLs, by docs/recovery.md. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { recoverySection } from '../support/recovery-steps.ts'

const net = await claimNet()
const guide = recoverySection('Replace a whole cluster')
const [root, hostToken] = [crypto.randomUUID(), crypto.randomUUID()]
const agents: AgentProcess[] = []
let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-replace-'))
  agents.length = 0
  onTestFailed(() => console.log(agents.map(({ name, output }) => `--- ${name}\n${output}`).join('\n')))
})
afterEach(async () => {
  await Promise.all(agents.map((each) => each.kill()))
  rmSync(folder, { recursive: true })
})

function agent(name: string, at: number, tokens: string, flags: readonly string[]): AgentProcess {
  const added = new AgentProcess(`${net}.${at}`, name, [
    `-data-dir=${join(folder, name)}`,
    `-config-file=${join(folder, name)}.json`,
    `-hcl=acl { enabled = true default_policy = "deny" tokens { ${tokens} } }`,
    '-raft-multiplier=5',
    ...flags,
  ])
  agents.push(added)
  return added
}

const server = (name: string, at: number, of = 1): AgentProcess =>
  agent(name, at, `initial_management = "${root}" agent = "${root}"`, ['-server', `-bootstrap-expect=${of}`])

/** Its token does not allow `join`. */
const client = (name: string, at: number): AgentProcess =>
  agent(name, at, `default = "${hostToken}"`, [`-hcl=service { name = "web" token = "${hostToken}" }`])

function start(started: AgentProcess, joins: readonly AgentProcess[] = [], more: object = {}): Promise<void> {
  writeFileSync(
    `${started.dataDir}.json`,
    JSON.stringify({ retry_join: joins.map(({ host }) => host), ...more }),
  )
  return started.start()
}

const asRoot = ({ host }: AgentProcess): ApiClient =>
  new ApiClient({ address: `http://${host}:8500`, token: root })

const put = (to: AgentProcess, path: string, value: unknown): Promise<unknown> =>
  eventually(`${to.name} takes ${path}`, async () => {
    const { status } = await asRoot(to).request('PUT', `/v1/${path}`, { body: JSON.stringify(value) })
    return status === 200
  })

async function createHostToken(at: AgentProcess): Promise<void> {
  const Rules = ['node', 'service', 'key'].map((kind) => `${kind}_prefix "" { policy = "write" }`).join('\n')
  await put(at, 'acl/policy', { Name: 'host', Rules })
  await put(at, 'acl/token', { SecretID: hostToken, Policies: [{ Name: 'host' }] })
}

/** Runs the command of the guide that begins with these words. */
async function follow(words: string, { host, dataDir }: AgentProcess): Promise<string> {
  const line = guide.split('\n').find((each) => each.trim().startsWith(words)) ?? 'false'
  const command = line.replace('/var/backups', folder).replace('/var/lib/proconsul', dataDir)
  const PATH = `${dirname(proconsul)}:${process.env['PATH']}`
  const outcome = await run(
    ['-c', command],
    { PATH, CONSUL_HTTP_ADDR: `${host}:8500`, CONSUL_HTTP_TOKEN: root },
    'bash',
  )
  expect(outcome).toMatchObject({ code: 0 })
  return outcome.stdout.trim()
}

async function snapshotOf(from: AgentProcess): Promise<object> {
  await follow('proconsul snapshot save', from)
  return { bootstrap_snapshot: join(folder, 'blue.snap') }
}

async function expectToUse(app: AgentProcess, leader: AgentProcess): Promise<void> {
  const Name = crypto.randomUUID()
  await put(leader, 'kv/mark', Name)
  await eventually(`it uses ${leader.name}`, async () => (await app.get('/v1/kv/mark?raw')) === Name)
  await eventually('its services reach the catalog', async () => {
    await app.put('/v1/agent/service/register', { Name })
    return (await app.get<[]>(`/v1/health/service/${Name}?passing`)).length > 0
  })
}

const selfOf = async (agent: AgentProcess): Promise<string> =>
  (await asRoot(agent).request('GET', '/v1/agent/self')).body.toString()

/** Repeats `request` until the returned function is called. */
function traffic(request: () => Promise<unknown>): () => Promise<void> {
  let isOver = false
  const running = eventually('the traffic ends', () => request().then(() => isOver), 300_000)
  const stop = async (): Promise<void> => {
    isOver = true
    await running
  }
  onTestFinished(stop)
  return stop
}

test('the guide loses no acknowledged write and no instance', { timeout: 300_000 }, async () => {
  const trio = (name: string, at: number) =>
    [server(`${name}-1`, at, 3), server(`${name}-2`, at + 1, 3), server(`${name}-3`, at + 2, 3)] as const
  const [blue, green] = [trio('blue', 1), trio('green', 4)]
  const apps = [client('a', 7), client('b', 8)] as const
  const blueKey = await follow('proconsul keygen', blue[0])
  await Promise.all(blue.map((each) => start(each, blue, { encrypt: blueKey })))
  await createHostToken(blue[0])
  await Promise.all(apps.map((app) => start(app, blue, { encrypt: blueKey })))
  const instancesAt = ({ host }: AgentProcess): Promise<number | string> =>
    new DnsClient(host)
      .ask({ name: 'web.service.consul', type: 'A' })
      .then(({ answers }) => answers.length, String)
  for (const app of apps) await eventually('DNS has both', async () => (await instancesAt(app)) === 2)
  const [answers, written] = [new Set<number | string>(), [] as string[]]
  const lookUp = (app: AgentProcess) => traffic(async () => answers.add(await instancesAt(app)))
  const write = async (app: AgentProcess): Promise<unknown> => {
    const key = `orders/${crypto.randomUUID()}`
    return app.put(`/v1/kv/${key}`).then(
      () => written.push(key),
      () => 0,
    )
  }
  const moreWrites = (count = written.length) =>
    eventually('writes succeed', () => written.length > count + 10)
  const lookups = new Map(apps.map((app) => [app, lookUp(app)]))
  const pause = traffic(() => Promise.all(apps.map(write)))
  await moreWrites()

  const encrypt = await follow('proconsul keygen', green[0])
  await pause()
  const snapshot = await snapshotOf(blue[0])
  await Promise.all(green.map((each) => start(each, green, { encrypt, ...snapshot })))
  await put(green[0], 'kv/ready', true)
  await Promise.all(blue.map((each) => each.kill('SIGTERM')))
  const stopWriting = traffic(() => Promise.all(apps.map(write)))
  for (const app of apps) {
    await follow('rm ', app)
    await lookups.get(app)?.()
    await app.kill('SIGUSR2')
    await start(app, green, { encrypt })
    lookups.set(app, lookUp(app))
    await expectToUse(app, green[0])
  }
  await moreWrites()

  for (const stop of [stopWriting, ...lookups.values()]) await stop()
  expect([...answers]).toEqual([2])
  expect(await apps[0].get('/v1/kv/orders/?keys')).toEqual(expect.arrayContaining(written))
})

test('a client with the retry_join of green moves when blue stops, although the two have met', async () => {
  const [blue, green, app] = [server('blue', 1), server('green', 2), client('app', 7)]
  await start(blue)
  await createHostToken(blue)
  await start(app, [blue])
  await expectToUse(app, blue)
  // If the client reached green while that was still empty, green would join blue.
  await start(green, [], await snapshotOf(blue))
  await put(green, 'kv/restored', true)
  await Promise.all([green.kill('SIGTERM'), app.kill('SIGUSR2')])
  await start(app, [green])
  await expectToUse(app, blue)
  await start(green)
  await put(green, 'kv/ready', true)
  await asRoot(blue).request('PUT', `/v1/agent/join/${green.host}`)
  await eventually('the client reports its join address', async () =>
    (await selfOf(app)).includes('two-clusters'),
  )
  const reportsMove = async () => (await selfOf(app)).includes('cluster-changed')
  expect(await reportsMove()).toBe(false)
  await blue.kill('SIGTERM')
  await expectToUse(app, green)
  await eventually('the client reports its move', reportsMove)
})

test('a client moves when the operator adopts it at a server that has returned after a rebuild', async () => {
  const [old, rebuilt, app] = [server('old', 1), server('rebuilt', 2), client('app', 7)]
  await start(old)
  await createHostToken(old)
  await start(app, [old, rebuilt])
  await expectToUse(app, old)
  const snapshot = await snapshotOf(old)
  await old.kill()
  await start(rebuilt, [], snapshot)
  await expectToUse(app, rebuilt)
  await start(old, [rebuilt])
  const uses = await eventually(
    'it names its cluster',
    async () => /"uses":"(\w+)"/.exec(await selfOf(app))?.[1],
  )
  await put(old, `operator/adoption/${uses}`, true)
  await rebuilt.kill('SIGTERM')
  await expectToUse(app, old)
})
