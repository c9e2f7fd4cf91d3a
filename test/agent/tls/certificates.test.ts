import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { X509Certificate } from 'node:crypto'
import { afterAll, beforeEach, expect, test } from 'vitest'
import type { TlsConfig, TlsRules } from '../../../src/config/tls.ts'
import { tlsWarnings, withoutRenewedIssuers } from '../../../src/config/tls-dates.ts'
import { Certificates } from '../../../src/agent/tls/certificates.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { OpensslAuthority, type Pair } from '../../support/openssl.ts'

const dayMs = 86_400_000
const folder = mkdtempSync(join(tmpdir(), 'proconsul-certificates-'))
afterAll(() => rmSync(folder, { recursive: true }))
const authority = new OpensslAuthority(folder)
const forMonths = authority.issue('months', { days: 40 })
const renewed = authority.issue('renewed', { days: 300 })
const expired = authority.issue('expired', { days: -1 })
const inUse: Pair = { cert: join(folder, 'in-use.pem'), key: join(folder, 'in-use-key.pem') }

function install({ cert, key }: Pair): void {
  copyFileSync(cert, inUse.cert)
  copyFileSync(key, inUse.key)
}
beforeEach(() => install(forMonths))

const rules: TlsRules = {
  caFile: authority.file,
  caPath: undefined,
  certFile: inUse.cert,
  keyFile: inUse.key,
  minVersion: 'TLSv1.2',
  ciphers: undefined,
  verifyIncoming: false,
  verifyOutgoing: false,
  verifyServerHostname: false,
}
const config: TlsConfig = {
  internalRpc: rules,
  https: rules,
  forChecks: false,
  autoEncrypt: { tls: false, allowTls: false, forHttps: false, dnsSan: [], ipSan: [] },
  serverName: undefined,
}

function open() {
  const clock = new ManualClock()
  const startMs = Date.now()
  const logged: string[] = []
  const replaced: unknown[] = []
  const metrics = new Map<string, () => number | undefined>()
  const certificates = new Certificates(config, {
    clock,
    wallNowMs: () => startMs + clock.nowMs(),
    log: {
      ...silentLogger,
      info: (_, fields) => void replaced.push(fields?.['name']),
      warn: (sentence) => void logged.push(sentence),
      error: (sentence) => void logged.push(`error: ${sentence}`),
    },
    metrics: { ...silentMetrics, gauge: (name, read) => void metrics.set(name, read) },
  })
  const subject = (): string =>
    new X509Certificate(certificates.https.current?.certificate ?? expect.unreachable()).subject
  return { clock, logged, replaced, metrics, certificates, subject }
}

test.each([
  { days: 3, hoursLeft: 2.4 },
  { days: 365, hoursLeft: 292 },
  { days: 1_200, hoursLeft: 720 },
])(
  'a certificate of $days days raises a condition $hoursLeft hours before its end',
  ({ days, hoursLeft }) => {
    install(authority.issue(`days-${days}`, { days, startDays: 0 }))
    const { clock, certificates } = open()
    clock.advance(days * dayMs - (hoursLeft + 1) * 3_600_000)
    expect(certificates.conditions()).toEqual([])
    clock.advance(2 * 3_600_000)
    expect(certificates.conditions()).toEqual([
      {
        code: 'certificate-expiring',
        message: expect.stringMatching(/^[^;]+in-use.pem expires [^;]+; [^;]+$/),
      },
    ])
  },
)

test('an expiring CA raises the condition, although the certificate is fresh', () => {
  const leftMs = Date.parse(new X509Certificate(authority.pem).validTo) - Date.now()
  install(authority.issue('outlives-ca', { days: Math.round((2 * leftMs) / dayMs) }))
  const { clock, certificates } = open()
  expect(certificates.conditions()).toEqual([])
  clock.advance(leftMs - dayMs)
  expect(certificates.conditions()).toEqual([
    { code: 'certificate-expiring', message: expect.stringContaining(`${authority.file} expires`) },
  ])
})

test.each([
  ['leaf:1 ca:2 ca:3', 'leaf:1 ca:3'],
  ['leaf:3 intermediate:1 root:2', 'leaf:3 intermediate:1 root:2'],
  ['same:1 same:2', 'same:1 same:2'],
])('of the names and ends %s, %s count', (all, counting) => {
  const chainOf = (text: string) =>
    text
      .split(' ')
      .map((each) => ({ file: '', name: each.slice(0, -2), startMs: 0, endMs: Number(each.at(-1)) }))
  expect(withoutRenewedIssuers(chainOf(all))).toEqual(chainOf(counting))
})

test('an expired certificate raises a condition until it is renewed', () => {
  install(expired)
  const { certificates } = open()
  expect(certificates.conditions()).toMatchObject([{ message: expect.stringContaining('expired on') }])
  install(renewed)
  certificates.read(config)()
  expect(certificates.conditions()).toEqual([])
})

test('a certificate is announced 30, 7 and 1 days before it expires, and when it has', () => {
  const { clock, logged, metrics, certificates } = open()
  const days = (): number => Math.round((metrics.get('agent.tls.cert.expiry')?.() ?? 0) / 86_400)
  expect([logged, days(), certificates.warnings]).toEqual([[], 40, []])
  for (let day = 0; day < 45; day++) clock.advance(dayMs)
  expect(logged).toEqual([
    expect.stringMatching(
      /^the certificate "CN=months" in .*in-use\.pem expires in \d\d days, on .*UTC; replace/,
    ),
    expect.stringMatching(/expires in [67] days, on/),
    expect.stringMatching(/expires in (1 day|less than a day), on/),
    expect.stringMatching(
      /^error: .* expired on .* so other hosts reject it; replace the file and run 'proconsul reload'$/,
    ),
  ])
  expect(certificates.warnings).toEqual([expect.stringContaining('expired on')])
  expect(days()).toBe(-5)
  install(renewed)
  certificates.read(config)()
  expect(certificates.warnings).toEqual([])
  certificates.stop()
  expect(clock.pending).toBe(0)
})

test('files are read again and put to use together', () => {
  const { certificates, subject, replaced } = open()
  let changes = 0
  certificates.https.onChange(() => changes++)
  install(renewed)
  const use = certificates.read(config)
  expect([subject(), changes]).toEqual(['CN=months', 0])
  use()
  certificates.read(config)()
  expect([subject(), changes, replaced]).toEqual(['CN=renewed', 1, ['CN=renewed']])
})

test('an invalid or expired file is rejected, and the current certificate stays', () => {
  const { certificates, subject } = open()
  copyFileSync(renewed.key, inUse.key)
  expect(() => certificates.read(config)).toThrow(/does not match cert_file/)
  writeFileSync(inUse.cert, 'oops')
  expect(() => certificates.read(config)).toThrow(/contains no certificate in PEM format/)
  install(expired)
  expect(() => certificates.read(config)).toThrow(/"CN=expired" .* expired on .*the current one stays in use/)
  expect(subject()).toBe('CN=months')
})

test('a certificate that is not valid yet replaces the current one only when it becomes valid', () => {
  const { certificates, subject, clock } = open()
  install(authority.issue('early', { startDays: 1 }))
  expect(() => certificates.read(config)).toThrow(
    /"CN=early" .* is not valid before .*the current one stays in use/,
  )
  for (let hour = 0; hour < 23; hour++) clock.advance(dayMs / 24)
  expect(subject()).toBe('CN=months')
  clock.advance(dayMs / 12)
  expect(subject()).toBe('CN=early')
  certificates.stop()
  expect(clock.pending).toBe(0)
})

test('the log says when the authorities do not trust the own certificate', async () => {
  const { certificates, logged } = open()
  install(new OpensslAuthority(join(folder, 'other'), 'Other CA').issue('stranger', { days: 300 }))
  certificates.read({ ...config, internalRpc: { ...rules, verifyOutgoing: true } })()
  await eventually('it warns', () => logged.length > 0)
  expect(logged).toEqual([expect.stringContaining('"CN=Other CA" leads to no certificate in ca_file')])
})

test('at the start an expired certificate is used anyway, with an error in the log', () => {
  install(expired)
  const { logged, subject } = open()
  expect(subject()).toBe('CN=expired')
  expect(logged).toEqual([expect.stringMatching(/^error: .*expired on/)])
})

test('a configuration can be checked for both before an agent reads it', () => {
  expect(tlsWarnings(config, Date.now())).toEqual([])
  expect(tlsWarnings(config, Date.now() + 39.5 * dayMs)).toEqual([
    expect.stringContaining('in less than a day'),
  ])
  rmSync(inUse.key)
  expect(tlsWarnings(config, Date.now())).toEqual([
    expect.stringMatching(/^key_file .* the file does not exist/),
  ])
})
