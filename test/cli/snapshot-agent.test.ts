/** Backups as `snapshot agent` takes them, against the HTTP API of one server. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { startListener, type Listener } from '../../src/api/index.ts'
import { encrypt, keyInFile } from '../../src/archive/encryption.ts'
import { nameAt } from '../../src/cli/backup/store.ts'
import { registryWorld } from '../support/api-world.ts'
import { runWith, type Outcome } from './fake-environment.ts'
import { routes } from '../support/routes.ts'

let folder: string
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'proconsul-backups-'))))
afterEach(() => rmSync(folder, { recursive: true }))

const { registry, api } = registryWorld()
let listener: Listener
let damage = false
let isAlone = false
beforeAll(async () => {
  const handler: typeof api = async (request) => {
    if (isAlone) return { status: 500, headers: {}, body: Buffer.from('No known Consul servers') }
    return damage ? { status: 200, headers: {}, body: Buffer.from('not an archive') } : api(request)
  }
  listener = await startListener({ routes, handler }, { host: '127.0.15.3', port: 0 })
  set('before')
})
afterAll(() => listener.stop())

function set(value: string): void {
  registry.apply({ type: 'kv-set', key: 'now', value: Buffer.from(value), flags: 0, cas: undefined })
}

const reach = (): string => `-http-addr=127.0.15.3:${listener.address.port}`
const backups = (): string => join(folder, 'backups')
const agent = (...args: string[]): Promise<Outcome> => runWith(['snapshot', 'agent', reach(), ...args])
const backUp = (...args: string[]): Promise<Outcome> =>
  agent('-interval=0', `-local-path=${backups()}`, ...args)

function keyFile(text: string | Buffer, name = 'key'): string {
  const path = join(folder, name)
  writeFileSync(path, text)
  return `-encryption-key-file=${path}`
}

test('with -interval=0, one backup is saved, and the oldest are removed', async () => {
  mkdirSync(backups())
  const old = [1, 2, 3].map((day) => nameAt(Date.UTC(2026, 0, day)))
  const interrupted = `${old[0]}.partial`
  for (const name of [...old, interrupted, 'notes.txt']) writeFileSync(join(backups(), name), '')
  const { code, stdout, stderr } = await backUp('-retain=2')
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  const [, name = '', index] = /^Saved and verified (\S+) to index (\d+), in /.exec(stdout) ?? []
  expect(Number(index)).toBe(registry.index)
  expect(readdirSync(backups()).toSorted()).toEqual([old[2], name, 'notes.txt'])
  expect(statSync(join(backups(), name)).mode & 0o777).toBe(0o600)
})

const passphrase = 'correct horse battery staple'

test.each([
  { kind: 'a passphrase', text: async () => `${passphrase}\n` },
  {
    kind: 'a key from age-keygen',
    text: async () => `# created: 2026-12-01\n${await generateX25519Identity()}\n`,
  },
])('a backup encrypted with $kind is restored with the same', async ({ text }) => {
  set('saved')
  const key = keyFile(await text())
  expect(await backUp(key)).toMatchObject({ code: 0, stderr: '' })
  const file = join(backups(), readdirSync(backups())[0] ?? '')
  expect(readFileSync(file).subarray(0, 22).toString()).toBe('age-encryption.org/v1\n')

  expect((await runWith(['snapshot', 'inspect', key, file])).stdout).toMatch(/^ KVS +1 /m)
  set('lost')
  const restore = (...args: string[]): Promise<Outcome> => runWith(['snapshot', 'restore', reach(), ...args])
  expect((await restore(file)).stderr).toBe(
    'Error opening snapshot file: it is encrypted; specify its key with -encryption-key-file\n',
  )
  expect((await restore(keyFile('another long passphrase', 'other'), file)).stderr).toMatch(
    /^Error opening snapshot file: it is encrypted with a different key/,
  )
  expect(registry.state.kv('now').run().value?.value?.toString()).toBe('lost')
  expect(await restore(key, file)).toMatchObject({ code: 0, stdout: 'Restored snapshot\n' })
  expect(registry.state.kv('now').run().value?.value?.toString()).toBe('saved')
})

test('a damaged backup is removed, and the older ones stay', async () => {
  await backUp()
  const before = readdirSync(backups())
  damage = true
  const { code, stderr } = await backUp('-retain=1').finally(() => (damage = false))
  expect(stderr).toMatch(/^Error taking a backup: the backup is damaged: failed to decompress snapshot/)
  expect(code).toBe(1)
  expect(readdirSync(backups())).toEqual(before)
})

test('it continues while the agent has not found a server yet', async () => {
  isAlone = true
  let stop = (): void => {}
  const lines: string[] = []
  const printError = (line: string): void => {
    lines.push(line)
    if (line.includes('No known Consul servers')) stop()
  }
  const nextStop = (): Promise<never> => new Promise((resolve) => (stop = resolve as () => void))
  const argv = ['snapshot', 'agent', reach(), '-interval=1s', `-local-path=${backups()}`]
  const { code } = await runWith(argv, { printError, nextStop }).finally(() => (isAlone = false))
  expect(code).toBe(0)
  expect(lines[0]).toContain('Backups go to')
})

test('after the clock was set back, the new backup is kept', async () => {
  mkdirSync(backups())
  const future = nameAt(Date.now() + 3_600_000)
  writeFileSync(join(backups(), future), '')
  await backUp('-retain=1')
  const [name = '', ...more] = readdirSync(backups())
  expect(more).toEqual([])
  expect(name > future).toBe(true)
})

test("Consul's configuration file works, and flags have priority", async () => {
  const file = join(folder, 'agent.json')
  const config = {
    http_addr: reach().slice('-http-addr='.length),
    license_path: '/etc/licence',
    log: { level: 'INFO', enable_syslog: false },
    snapshot: { interval: '1h', retain: 1, stale: false, lock_key: 'consul-snapshot/lock' },
    backup_destinations: {
      local_storage: [{ path: backups() }],
      aws_storage: [{ s3_bucket: '', s3_key_prefix: 'consul-snapshot', s3_server_side_encryption: false }],
      azure_blob_storage: [{ enabled: false }],
      google_storage: [{ bucket: '' }],
    },
  }
  writeFileSync(file, JSON.stringify({ snapshot_agent: config }))
  const run = (): Promise<Outcome> => runWith(['snapshot', 'agent', `-config-file=${file}`, '-interval=0'])
  expect(await run()).toMatchObject({ code: 0, stderr: '' })
  expect(await run()).toMatchObject({ code: 0, stderr: '' })
  expect(readdirSync(backups())).toHaveLength(1)

  config.backup_destinations.google_storage = [{ bucket: 'b' }]
  writeFileSync(file, JSON.stringify({ snapshot_agent: config }))
  expect((await run()).stderr).toBe(
    `-config-file=${file}: snapshot_agent.backup_destinations.google_storage.bucket is not supported\n`,
  )
})

test.each([
  { args: ['x'], says: 'Too many arguments (expected 0, got 1)' },
  { args: ['-interval=10ms'], says: '-interval: expected 0 or at least 1s' },
  { args: ['-retain=-1'], says: '-retain=-1: expected 0 or more' },
  { args: ['-max-failures=-1'], says: '-max-failures=-1: expected 0 or more' },
  { args: ['-datacenter=west'], says: '-datacenter: only possible with -interval=0' },
  { args: ['-config-file=/no/such/file'], says: '-config-file=/no/such/file: ENOENT' },
  { args: [`-config-file=${import.meta.filename}`], says: 'snapshot-agent.test.ts: ' },
  { args: ['-encryption-key-file=/no/such/file'], says: '-encryption-key-file=/no/such/file: ENOENT' },
  {
    args: [`-encryption-key-file=${import.meta.filename}`],
    says: 'expected one passphrase or one key',
  },
  { args: ['-aws-s3-bucket=b'], says: 'the region is missing; add -aws-s3-region' },
  { args: ['-interval=0', '-local-path=/proc/backups'], says: 'Error taking a backup: ENOENT' },
])('snapshot agent $args ends with "$says…"', async ({ args, says }) => {
  const { code, stderr } = await agent(...args)
  expect(stderr).toContain(says)
  expect(code).toBe(1)
})

const recipient = await identityToRecipient(await generateX25519Identity())

test.each([
  ['of age', `${recipient}\n`, 'it is a public key'],
  ['as age-keygen prints it', `Public key: ${recipient}\n`, 'it is a public key'],
  ['of SSH', 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExampleOnly me@host\n', 'it is a public key'],
  ['of SSH, on a device', 'sk-ecdsa-sha2-nistp256@openssh.com AAAAInNrLWVjZHNh\n', 'it is a public key'],
  ['that is binary', Buffer.alloc(32, 0xf7), 'it is not UTF-8 text'],
  ['in UTF-16', Buffer.from(passphrase, 'utf16le'), 'it is not UTF-8 text'],
])('a key %s that is no secret text takes no backup, but opens an old one', async (_, content, fault) => {
  expect(await backUp()).toMatchObject({ code: 0 })
  const file = join(backups(), readdirSync(backups())[0] ?? '')
  const key = keyFile(content)
  expect(await backUp(key)).toMatchObject({ code: 1, stderr: expect.stringContaining(fault) })
  expect(readdirSync(backups())).toHaveLength(1)
  const old = await encrypt(new Blob([readFileSync(file)]).stream(), keyInFile(join(folder, 'key')))
  writeFileSync(file, await new Response(old).bytes())
  expect(await runWith(['snapshot', 'inspect', key, file])).toMatchObject({ code: 0 })
})
