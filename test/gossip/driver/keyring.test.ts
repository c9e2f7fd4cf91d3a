import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { Secret } from '../../../src/base/secret.ts'
import { openKeyring, type Keyring } from '../../../src/gossip/driver/keyring.ts'

const key = (fill: number, bytes = 32): Buffer => Buffer.alloc(bytes, fill)
const text = (fill: number): string => key(fill).toString('base64')

let folder = ''
let file = ''
const warnings: string[] = []
const log = { ...silentLogger, warn: (sentence: string) => void warnings.push(sentence) }

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keyring-'))
  file = join(folder, 'serf', 'local.keyring')
  warnings.length = 0
})
afterEach(() => rm(folder, { recursive: true }))

async function open(fill: number | undefined, keyringFile: string | undefined = file): Promise<Keyring> {
  const given = fill === undefined ? undefined : new Secret(text(fill))
  const ring = await openKeyring({ key: given, keyringFile, verifyIncoming: true, verifyOutgoing: true }, log)
  if (!ring) throw new Error('the keyring is missing')
  return ring
}

const onDisk = async (): Promise<unknown> => JSON.parse(await readFile(file, 'utf8'))

describe('a keyring', () => {
  test('is rotated: a new key is installed and used, then the old one is removed', async () => {
    const ring = await open(1)
    expect(await ring.install(key(2))).toBeUndefined()
    expect(ring.texts()).toEqual([text(1), text(2)])
    expect(await ring.use(key(2))).toBeUndefined()
    expect(ring.texts()).toEqual([text(2), text(1)])
    expect(await ring.remove(key(1))).toBeUndefined()
    expect(ring.texts()).toEqual([text(2)])
    expect(await onDisk()).toEqual([text(2)])
  })

  test('refuses invalid changes in the words of serf', async () => {
    const ring = await open(1)
    expect(await ring.install(key(2, 15))).toBe('key size must be 16, 24 or 32 bytes')
    expect(await ring.use(key(2))).toBe('Requested key is not in the keyring')
    expect(await ring.remove(key(1))).toBe('Removing the primary key is not allowed')
    expect(ring.texts()).toEqual([text(1)])
  })

  test('accepts the same change twice', async () => {
    const ring = await open(1)
    for (const _ of [1, 2]) expect(await ring.install(key(2))).toBeUndefined()
    expect(ring.texts()).toEqual([text(1), text(2)])
    for (const _ of [1, 2]) expect(await ring.remove(key(2))).toBeUndefined()
  })

  test('does not change if it cannot be saved', async () => {
    const ring = await open(1)
    await writeFile(join(folder, 'serf'), 'a file where a folder should be')
    expect(await ring.install(key(2))).toMatch(/^could not save the keyring: /)
    expect(ring.texts()).toEqual([text(1)])
  })
})

describe('the file of a keyring', () => {
  test('is readable only by its owner', async () => {
    const ring = await open(1)
    ring.prove()
    await ring.keep()
    expect((await stat(file)).mode & 0o777).toBe(0o600)
  })

  test('is not written before a key has decrypted a message, so that the configured key can be corrected', async () => {
    const wrong = await open(1)
    await wrong.keep()
    const right = await open(2)
    expect(right.texts()).toEqual([text(2)])
    right.prove()
    await right.keep()
    expect((await open(1)).texts()).toEqual([text(2)])
  })

  test('takes precedence over the configured key, with a warning if that is not in it', async () => {
    const ring = await open(1)
    await ring.install(key(2))
    await ring.use(key(2))
    expect((await open(1)).texts()).toEqual([text(2), text(1)])
    expect((await open(undefined)).texts()).toEqual([text(2), text(1)])
    expect(warnings).toEqual([])
    expect((await open(3)).texts()).toEqual([text(2), text(1)])
    expect(warnings).toEqual([
      expect.stringMatching(/the configured key is not in the keyring on disk.* delete the file/),
    ])
  })

  test('is optional', async () => {
    const encryption = { key: undefined, keyringFile: file, verifyIncoming: true, verifyOutgoing: true }
    expect(await openKeyring(encryption, log)).toBeUndefined()
    const kept = { ...encryption, key: new Secret(text(1)), keyringFile: undefined }
    expect((await openKeyring(kept, log))?.texts()).toEqual([text(1)])
  })

  test('may start with a byte-order mark', async () => {
    await mkdir(join(folder, 'serf'))
    await writeFile(file, `\uFEFF["${text(7)}"]`)
    expect((await open(1))?.texts()).toEqual([text(7)])
  })

  test.each([
    ['half a file', `["${text(7)}", "${text(7).slice(0, 9)}`],
    ['no keys', '[]'],
    ['something else', '{"keys": 1}'],
    ['a key that is too short', `["${text(7)}", "${key(7, 9).toString('base64')}"]`],
  ])('is refused without quoting its keys: %s', async (_what, content) => {
    await mkdir(join(folder, 'serf'))
    await writeFile(file, content)
    const reason = await open(1).catch((error: Error) => error.message)
    expect(reason).toMatch(/local\.keyring cannot be used: .*; repair it, or delete it/)
    expect(reason).not.toContain(text(7).slice(0, 5))
  })
})

describe('a key from a changed configuration', () => {
  async function replacing(): Promise<{ ring: Keyring; fingerprint: Buffer }> {
    const ring = await open(1)
    await ring.configure(key(2))
    return { ring, fingerprint: Buffer.from(ring.withheld().get(text(2)) ?? '') }
  }

  test('is withheld until all other keys are removed, also after restarts', async () => {
    const { ring, fingerprint } = await replacing()
    await ring.install(key(3))
    expect(await ring.use(fingerprint)).toBeUndefined()
    await ring.remove(key(1))
    const restarted = await open(undefined)
    expect([...restarted.withheld().keys()]).toEqual([text(2)])
    expect(JSON.parse(await readFile(file, 'utf8'))).toEqual([text(2), text(3)])
    await restarted.remove(key(3))
    expect(restarted.withheld().size).toBe(0)
    await restarted.install(key(4))
    expect((await open(2)).withheld().size).toBe(0)
  })

  test('stays withheld when the configuration changes again', async () => {
    const { ring } = await replacing()
    await ring.configure(key(1))
    await ring.configure(key(3))
    expect([...(await open(3)).withheld().keys()]).toEqual([text(2), text(3)])
  })

  test('is not withheld if gossip has sent it before', async () => {
    const ring = await open(1)
    await ring.install(key(2))
    await ring.configure(key(2))
    expect(ring.withheld().size).toBe(0)
  })

  test('is removed by its fingerprint only after it has left the configuration', async () => {
    const { ring, fingerprint } = await replacing()
    for (const each of [ring, await open(2)])
      expect(await each.remove(fingerprint)).toMatch(/in encrypt is not allowed/)
    await ring.configure(key(1))
    expect(await ring.remove(fingerprint)).toBeUndefined()
    expect(ring.texts()).toEqual([text(1)])
  })
})
