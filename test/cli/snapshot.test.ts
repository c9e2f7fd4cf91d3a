/** The snapshot commands against the HTTP API of one server; texts are Consul's. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { isConsulSnapshot } from '../../src/archive/consul-state.ts'
import { openArchive } from '../../src/archive/read-archive.ts'
import { startListener, type Listener } from '../../src/api/index.ts'
import { errorReply } from '../../src/api/replies.ts'
import { failure } from '../../src/base/failure.ts'
import type { ApiReply } from '../../src/ports/request.ts'
import { putEntry } from '../features/mesh/catalog/world.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { runWith, type Outcome } from './fake-environment.ts'
import { routes } from '../support/routes.ts'

let folder: string
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'proconsul-snapshot-'))))
afterEach(() => rmSync(folder, { recursive: true }))

const file = (name: string): string => join(folder, name)
const { registry, api } = registryWorld()
let listener: Listener
/** Answers to the next restores. */
const interruptions: ApiReply[] = []

beforeAll(async () => {
  const self = {
    Config: { Datacenter: 'dc1', NodeName: 'n1', Version: '1.22.0' },
    Stats: { consul: { leader: 'true' } },
  }
  const body = Buffer.from(JSON.stringify(self))
  const handler: typeof api = async (request) => {
    if (request.path === '/v1/agent/self') return { status: 200, headers: {}, body }
    return (request.method === 'PUT' && interruptions.shift()) || api(request)
  }
  listener = await startListener({ routes, handler }, { host: '127.0.15.2', port: 0 })
  const service = aService()
  const check = aCheck({ serviceId: service.id })
  registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks: [check] })
  for (const key of ['web/a/1', 'web/a/2', 'web/b', 'db']) set(key, 'x'.repeat(1_000))
  set('now', 'before')
  registry.apply({ type: 'kv-delete', key: 'db', recurse: false, cas: undefined })
})
afterAll(() => listener.stop())

function set(key: string, value: string): void {
  registry.apply({ type: 'kv-set', key, value: Buffer.from(value), flags: 0, cas: undefined })
}

const reach = (): string => `-http-addr=127.0.15.2:${listener.address.port}`
const snapshot = (command: string, ...args: string[]): Promise<Outcome> =>
  runWith(['snapshot', command, ...(/save|restore/.test(command) ? [reach()] : []), ...args])
const valueOf = (key: string): string | undefined => registry.state.kv(key).run().value?.value?.toString()

test('a restore is sent again if the leader changed and the agent could not do it', async () => {
  const archive = file('again.snap')
  expect(await snapshot('save', archive)).toMatchObject({ code: 0 })
  const { restores } = registry.state
  const interrupted = errorReply(failure('raft.restore-interrupted', { limit: 64 }))
  interruptions.push(interrupted, interrupted)
  expect(await snapshot('restore', archive)).toEqual({ code: 0, stdout: 'Restored snapshot\n', stderr: '' })
  expect(registry.state.restores).toBe(restores + 1)
  interruptions.push(...Array.from({ length: 5 }, () => interrupted))
  expect((await snapshot('restore', archive)).stderr).toContain('restore the snapshot again, which is safe')
  expect(interruptions).toEqual([])
})

test('a saved snapshot can be restored', async () => {
  const { index } = registry
  expect(await snapshot('save', file('a.snap'))).toEqual({
    code: 0,
    stdout: `Saved and verified snapshot to index ${index}\n`,
    stderr: expect.stringContaining('a.snap contains secrets: all keys, and all tokens.') as unknown,
  })
  expect(statSync(file('a.snap')).mode & 0o777).toBe(0o600)
  expect(readdirSync(folder)).toEqual(['a.snap'])
  set('now', 'after')
  expect(await snapshot('restore', file('a.snap'))).toEqual({
    code: 0,
    stdout: 'Restored snapshot\n',
    stderr: '',
  })
  expect(valueOf('now')).toBe('before')
})

test('a snapshot can be restored from a pipe, which can be read only once', async () => {
  await snapshot('save', file('piped.snap'))
  execFileSync('mkfifo', [file('pipe')])
  const written = writeFile(file('pipe'), readFileSync(file('piped.snap')))
  expect(await snapshot('restore', file('pipe'))).toMatchObject({ code: 0, stdout: 'Restored snapshot\n' })
  await written
})

test('the file name can contain the origin of the snapshot', async () => {
  await snapshot('save', '-append-filename=version,dc,node,status', file('b.snap'))
  expect(readdirSync(folder)).toContain('b-1.22.0-dc1-n1-leader.snap')
  const { stderr } = await snapshot('save', '-append-filename=moon', file('c.snap'))
  expect(stderr).toBe('-append-filename: unknown value moon; expected version, dc, node, status\n')
})

test('with -format=consul, the archive has the format of Consul, which we read too', async () => {
  expect(await snapshot('save', '-format=consul', file('back.snap'))).toMatchObject({ code: 0 })
  const { state } = await openArchive([readFileSync(file('back.snap'))])
  expect(isConsulSnapshot(await buffer(state))).toBe(true)
  expect((await snapshot('inspect', file('back.snap'))).stdout).toMatch(/ KVS +4 /)
  expect(await snapshot('save', '-format=moon', file('c.snap'))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('?format must be consul or proconsul; got "moon"'),
  })
})

test('inspect counts records and bytes, and keys by the first parts of their names', async () => {
  await snapshot('save', file('i.snap'))
  const { stdout } = await snapshot('inspect', '-kvdetails', file('i.snap'))
  expect(stdout).toMatch(
    /^ ID +\d+-\d+-\d+\n Size +\d+\n Index +\d+\n Term +1\n Version +1\n\n Type +Count +Size\n ---- +---- +----\n KVS +4 +3KB\n/,
  )
  expect(stdout).toMatch(/\n Register +3 +/)
  expect(stdout).toMatch(/\n Tombstone +1 +/)
  expect(stdout).toMatch(
    /\n\n Key Name +Count +Size\n ---- +---- +----\n web\/a +2 +2KB\n web\/b +1 +1022B\n now +1 /,
  )
  const json = await snapshot(
    'inspect',
    '-kvdetails',
    '-kvdepth=1',
    '-kvfilter=web',
    '-format=json',
    file('i.snap'),
  )
  expect(JSON.parse(json.stdout)).toMatchObject({
    Meta: { Term: 1, Version: 1 },
    StatsKV: [{ Name: 'web', Count: 3 }],
  })
})

test('decode prints every record as JSON', async () => {
  await snapshot('save', file('d.snap'))
  const { stdout } = await snapshot('decode', file('d.snap'))
  const records = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { Type: string; Data: object })
  expect(records).toContainEqual({
    Type: 'KVS',
    Data: expect.objectContaining({ Key: 'web/b', LockIndex: 0 }),
  })
  expect(records).toContainEqual({
    Type: 'Register',
    Data: { Node: expect.objectContaining({ Node: 'host-1' }) },
  })
})

test.each([
  { args: ['save'], says: 'Missing FILE argument' },
  { args: ['restore', 'a', 'b'], says: 'Too many arguments (expected 1, got 2)' },
  { args: ['save', '/no/such/folder/a'], says: 'Error writing unverified snapshot file: ENOENT' },
  { args: ['restore', '/no/such/file'], says: 'Error opening snapshot file: ENOENT' },
  { args: ['inspect', '/no/such/file'], says: 'Error opening snapshot file: ENOENT' },
  {
    args: ['inspect', '-format=xml', import.meta.filename],
    says: 'Error verifying snapshot: failed to decompress',
  },
  {
    args: ['restore', import.meta.filename],
    says: 'Error restoring snapshot: Unexpected response code: 500 (failed to decompress snapshot: ',
  },
])('snapshot $args ends with "$says…"', async ({ args: [command = '', ...rest], says }) => {
  const { code, stderr } = await snapshot(command, ...rest)
  expect(stderr).toContain(says)
  expect(code).toBe(1)
})

test('a truncated file is rejected, and nothing changes', async () => {
  await snapshot('save', file('e.snap'))
  writeFileSync(file('cut.snap'), readFileSync(file('e.snap')).subarray(0, -100))
  const { restores } = registry.state
  const { stderr } = await snapshot('restore', file('cut.snap'))
  expect(stderr).toContain('Unexpected response code: 500 (failed to read snapshot file: ')
  expect(registry.state.restores).toBe(restores)
  expect((await snapshot('inspect', file('cut.snap'))).stderr).toContain(
    'Error verifying snapshot: failed to read',
  )
})

test('with -format=consul, the command says what Consul cannot store', async () => {
  const body = { Node: aNode().name, Maintenance: 'disks' }
  expect(await ask(api, 'PUT /v1/catalog/override', { body })).toMatchObject({ status: 200 })
  await ask(api, 'PUT /v1/kv/worker?expire=1m', { body: 'busy' })
  expect((await snapshot('save', '-format=consul', file('less.snap'))).stderr).toContain(
    'leaves out what Consul cannot store (keys that expire: 1, overrides: 1).',
  )
  expect((await snapshot('save', file('all.snap'))).stderr).not.toContain('leaves out')
})

test('a restore names the fields of config entries that have no effect here', async () => {
  registry.apply(putEntry('service-defaults', 'web', { EnvoyExtensions: [{ Name: 'builtin/lua' }] }))
  await snapshot('save', file('mesh.snap'))
  expect(await snapshot('restore', file('mesh.snap'))).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(
      /refuse all calls .*:\n {2}service-defaults\/web: the Envoy extension[^]*do not apply them:\n {2}service-defaults\/web: EnvoyExtensions/,
    ),
  })
})

test('a restore names the namespaces that lose their mark for production', async () => {
  const mark = (Name: string, Production: boolean) =>
    ask(api, 'PUT /v1/namespace', { body: { Name, Production } })
  await Promise.all([mark('dev', false), mark('prod', false), mark('pay', true)])
  await snapshot('save', file('marks.snap'))
  await Promise.all([mark('prod', true), mark('default', true)])
  const { code, stderr } = await snapshot('restore', file('marks.snap'))
  expect(code).toBe(0)
  expect(stderr).toMatch(/no longer marked as production.*:\n {2}default\n {2}prod\n(?! )/)
})
