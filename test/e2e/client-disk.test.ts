/** A client agent whose data directory, log files and output are on a disk that freezes or fills up. Needs root. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { launcherWith } from '../support/launcher.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-client-disk-'))
const disk = join(folder, 'disk')
mkdirSync(disk)
const mount = 'truncate -s 16M disk.img && mkfs.ext4 -q disk.img && mount -o loop disk.img disk'
const isMounted = spawnSync('sh', ['-c', mount], { cwd: folder }).status === 0

const [key, nextKey] = [1, 2].map((fill) => Buffer.alloc(32, fill).toString('base64')) as [string, string]
const server = new AgentProcess(`${net}.1`, 'server', [
  '-server',
  '-bootstrap',
  `-data-dir=${folder}/server`,
  `-encrypt=${key}`,
])
const client = new AgentProcess(`${net}.2`, 'client', [
  `-join=${server.host}`,
  `-encrypt=${key}`,
  `-data-dir=${disk}/data`,
  `-log-file=${disk}/agent.log`,
  `-pid-file=${disk}/pid`,
  `-hcl=audit { enabled = true, sink "all" { type = "file", format = "json", path = "${disk}/audit.json" } }`,
])

const written = (name: string): string => readFileSync(join(disk, name), 'utf8')
const saved = (): number =>
  readdirSync(`${disk}/data/services`).filter((name) => name.endsWith('.json')).length
const register = (Name: string): Promise<string> =>
  client.put('/v1/agent/service/register', { Name, Check: { CheckID: Name, TTL: '10m', Status: 'passing' } })
const isFound = async (service: string): Promise<boolean> =>
  (await new DnsClient(client.host).ask({ name: `${service}.service.consul`, type: 'A' })).answers.length > 0

/** Checks reach the catalog, DNS and compressed reads are answered, and gossip delivers events. */
async function expectWorking(event: string): Promise<void> {
  await client.put('/v1/agent/check/fail/web')
  await eventually('the failure is published', async () => !(await isFound('web')))
  await client.put('/v1/agent/check/pass/web')
  await eventually('the recovery is published', () => isFound('web'))
  const asked = { query: 'raw&stale', headers: { 'Accept-Encoding': 'gzip' } }
  expect(gunzipSync((await client.api.request('GET', '/v1/kv/long', asked)).body)).toHaveLength(400_000)
  await server.put(`/v1/event/fire/${event}`)
  await eventually(
    'the event arrives',
    async () => (await client.get<unknown[]>(`/v1/event/list?name=${event}`)).length,
  )
}

afterAll(async () => {
  await Promise.all([server.kill(), client.kill()])
  if (isMounted) spawnSync('umount', [disk])
  rmSync(folder, { recursive: true, force: true })
})

describe.skipIf(!isMounted)('a client agent', () => {
  beforeAll(async () => {
    client.program = launcherWith(folder, `exec >>'${disk}/output' 2>&1`)
    await server.start()
    await client.start()
    await eventually('the client reaches the server', () => client.put('/v1/kv/long', 'x'.repeat(400_000)))
    await register('web')
  })
  // Processes that wait for a frozen disk cannot be killed.
  afterEach(() => void spawnSync('fsfreeze', ['-u', disk]))

  test('goes on while its disk is frozen, and catches up after the thaw', async () => {
    onTestFailed(() => console.log(written('output')))
    execFileSync('fsfreeze', ['-f', disk])
    const install = server.api.request('POST', '/v1/operator/keyring', {
      body: JSON.stringify({ Key: nextKey }),
    })
    const names = Array.from({ length: 40 }, (_, number) => `new-${number}`)
    const refusals = await Promise.all(names.map((name) => register(name).catch(String)))
    for (const refusal of refusals) expect(refusal).toMatch(/could not be saved.*has not finished a write/)
    await expectWorking('frozen')
    expect(await isFound('new-39')).toBe(true)
    expect((await install).status).toBe(500)

    execFileSync('fsfreeze', ['-u', disk])
    await eventually('the registrations are saved', () => saved() === 1 + names.length)
    for (const name of ['output', 'agent.log']) {
      await eventually(`${name} has the lines of the freeze`, () => written(name).includes('service=new-39'))
    }
    await eventually('the audit log too', () => written('audit.json').includes('/v1/agent/check/fail/web'))
  })

  test('starts and goes on with a full disk, and catches up when there is room', async () => {
    onTestFailed(() => console.log(written('output')))
    await client.kill('SIGUSR2')
    const before = saved()
    // Small blocks take the room that large ones leave.
    spawnSync('sh', ['-c', 'cat /dev/zero >ballast; sync -f .; dd if=/dev/zero of=ballast-2 bs=1k'], {
      cwd: disk,
    })
    await client.start()
    await expect(register('late')).rejects.toThrow(/could not be saved.*no space left on device/)
    await expectWorking('full')

    rmSync(join(disk, 'ballast'))
    await eventually('the registration is saved', () => saved() === before + 1)
    await register('later')
    await eventually('the log continues', () => written('agent.log').includes('service=later'))
  })
})
