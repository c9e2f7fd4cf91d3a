/** Roots that expire, and the warnings before other certificates do. */
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { authorityIn } from '../../../../src/features/mesh/ca/authority.ts'
import { CertificateFiles, rereadMs } from '../../../../src/features/mesh/ca/certificate-files.ts'
import { suppliedTo } from '../../../../src/features/mesh/ca/expiry.ts'
import { roots } from '../../../../src/features/mesh/ca/records.ts'
import { expiryConditions } from '../../../../src/features/mesh/ca/validity.ts'
import { createCertificate } from '../../../../src/rpc/certificate.ts'
import { ask } from '../../../support/api-world.ts'
import { eventually } from '../../../support/eventually.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { explained, known } from '../explain/facts.ts'
import { CaWorld, hourMs } from './world.ts'

const dayMs = 24 * hourMs
const newPair = () => generateKeyPairSync('ec', { namedCurve: 'P-256' })
const pair = newPair()
const PrivateKey = pair.privateKey.export({ type: 'sec1', format: 'pem' }).toString()

/** It is valid for 900 days. */
function endingAt(endMs: number, { publicKey, privateKey: key } = pair): string {
  const name = { CN: 'Mesh root' }
  const period = { notBefore: new Date(endMs - 900 * dayMs), notAfter: new Date(endMs) }
  return createCertificate({ subject: name, publicKey, issuer: { name, key }, isAuthority: true, ...period })
}

const startingWith = (RootCert: string): Promise<CaWorld> =>
  CaWorld.founded({ initial: { provider: 'consul', config: { PrivateKey, RootCert } } })

/** The earlier root expires within an hour. */
async function renewed(): Promise<CaWorld> {
  const world = await startingWith(endingAt(Date.now() + hourMs))
  expect((await world.configure({ PrivateKey, RootCert: endingAt(Date.now() + 800 * dayMs) })).status).toBe(
    200,
  )
  return world
}

const rootsPath = '/v1/agent/connect/ca/roots'
const activeIn = (json: unknown): boolean[] => roots.fromJson(json).roots.map(({ active }) => active)
const storedCount = (world: CaWorld): number | undefined => authorityIn(world.registry.state)?.roots.length

test('the root that lasts longest comes first, and the leader removes one that has expired', async () => {
  const world = await renewed()
  expect(activeIn((await ask(world.server, `GET ${rootsPath}`)).json)).toEqual([true, false])
  await world.pass(hourMs + 1_000, hourMs / 4)
  expect(storedCount(world)).toBe(1)
})

test('a server leaves out an expired root without a write, and raises the index', async () => {
  const world = await renewed()
  const before = await ask(world.server, `GET ${rootsPath}`)
  world.skewMs = 2 * hourMs
  const after = await ask(world.server, `GET ${rootsPath}`)
  expect([activeIn(after.json), storedCount(world)]).toEqual([[true], 2])
  expect(Number(after.headers['X-Consul-Index'])).toBe(Number(before.headers['X-Consul-Index']) + 1)
  expect((await ask(world.server, 'GET /v1/connect/ca/roots?pem=true')).text).toBe(world.root?.rootCert)
  world.skewMs = 9_000 * dayMs
  expect((await world.roots()).roots).toHaveLength(1)
})

test('an agent ends blocking reads when a root expires, although the servers still list it', async () => {
  const world = await renewed()
  world.skewMs = -10 * hourMs
  await ask(world.agent, `GET ${rootsPath}`)
  await world.pass(hourMs - 300_000, 300_000)
  const before = await ask(world.agent, `GET ${rootsPath}`)
  expect(activeIn(before.json)).toEqual([true, false])
  world.isConnected = false
  const index = Number(before.headers['X-Consul-Index'])
  const after = await world.waitFor(ask(world.agent, `GET ${rootsPath}?index=${index}&wait=10m`), 5_000)
  expect([activeIn(after.json), after.headers['X-Consul-Index']]).toEqual([[true], String(index + 1)])
  expect(world.clock.nowMs()).toBeLessThan(hourMs + 60_000)
})

test('a certificate that follows the root raises a condition before it expires', async () => {
  const world = await startingWith(
    endingAt(Date.now() + 800 * dayMs) + endingAt(Date.now() + 40 * dayMs, newPair()),
  )
  const supplied = suppliedTo(authorityIn(world.registry.state), new CertificateFiles(world.clock))
  expect(expiryConditions(supplied, world.nowMs())).toEqual([])
  expect(expiryConditions(supplied, world.nowMs() + 11 * dayMs)).toEqual([
    { code: 'mesh-certificate-expiring', message: expect.stringContaining('follows the root') },
  ])
})

test('a chain in a file ends with its first certificate, and a bundle with its last; a renewal is noticed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-files-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [clock, path] = [new ManualClock(), join(folder, 'shop.pem')]
  const files = new CertificateFiles(clock)
  const named = { subject: 'shop', remedy: '' }
  const wanted = [folder, join(folder, 'absent'), path].map((each) => ({ ...named, path: each }))
  const endDays = (): string =>
    files
      .datesOf([...wanted, { ...named, path, isBundle: true }])
      .map(({ notAfterMs }) => notAfterMs / dayMs)
      .join()
  writeFileSync(path, endingAt(30_000 * dayMs) + PrivateKey + endingAt(20_000 * dayMs))
  await eventually('the file is read', () => endDays() === '20000,30000')
  writeFileSync(path, endingAt(40_000 * dayMs))
  expect(endDays()).toBe('20000,30000')
  clock.advance(rereadMs)
  await eventually('it is read again', () => endDays() === '40000,40000')
})

test.each([
  [500, /^(?!.*intermediate)yes/s],
  [300, /^yes.*warning: the intermediate of this datacenter was not renewed/s],
  [-1, /^no.*failed: the intermediate of this datacenter was not renewed and expired/s],
])('explain judges an intermediate with %d days left as the condition does', (days, expected) => {
  const nowMs = Date.parse('2030-01-01T00:00:00Z')
  const dates = { NotBefore: '2020-01-01T00:00:00Z', NotAfter: '2040-01-01T00:00:00Z' }
  const IntermediateCerts = [endingAt(nowMs + days * dayMs, newPair())]
  const root = {
    ...dates,
    Active: true,
    CreateIndex: 7,
    RootCert: endingAt(Date.parse(dates.NotAfter)),
    IntermediateCerts,
  }
  expect(explained({ nowMs, roots: known(roots.fromJson({ Roots: [root] })) })).toMatch(expected)
})
