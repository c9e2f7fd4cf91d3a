import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { AutoEncrypt } from '../../../src/agent/tls/auto-encrypt.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { createCertificate } from '../../../src/rpc/certificate.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import { apiRequest, type ApiReply, type ApiRequest } from '../../../src/ports/request.ts'
import { TestAuthority, TestCertificates } from '../../rpc/secured.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const hourMs = 3_600_000

/** As a server issues it whose clock is ahead by so much. */
function issued(aheadMs = 0): string {
  const { publicKey, privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const [name, nowMs] = [{ CN: 'web-1' }, Date.now() + aheadMs]
  const period = { notBefore: new Date(nowMs - hourMs), notAfter: new Date(nowMs + 72 * hourMs) }
  return createCertificate({ subject: name, publicKey, issuer: { name, key }, ...period })
}

test('a client asks until a server issues a certificate, and again from time to time', async () => {
  const configured = new TestCertificates({
    ...new TestAuthority('one').settingsFor('ignored'),
    certificate: undefined,
    key: undefined,
    verifyOutgoing: false,
  })
  const source = new AutoEncrypt(configured)
  const [clock, answers] = [new ManualClock(), [403, 200, 500, 200]]
  const certificates = answers.map(() => issued())
  let asked = 0
  const request = async (): Promise<ApiReply> => {
    const status = answers[asked++] as number
    return { status, headers: {}, body: Buffer.from(certificates[asked - 1] as string) }
  }
  const stop = source.start({
    link: { request },
    servers: { alive: () => [{ address: 'a:8300', node: 'a' } as ServerMember] },
    ring: undefined,
    node: 'web-1',
    token: () => '',
    wanted: { forHttps: false, dnsSan: [], ipSan: [] },
    clock,
    random: seededRandom(1),
    wallNowMs: Date.now,
    log: silentLogger,
  })
  const next = async (waitMs: number, certificate: string | undefined): Promise<void> => {
    const before = asked
    await eventually('the next attempt is planned', () => clock.pending === 1)
    expect(source.current?.certificate).toBe(certificate)
    clock.advance(waitMs)
    expect(asked).toBe(before + 1)
  }
  await next(250, undefined)
  await next(600_000, certificates[1])
  await next(250, certificates[1])
  await eventually('it has a new one', () => source.current?.certificate === certificates[3])
  // Without it, servers would be called without TLS.
  expect(source.current?.verifyOutgoing).toBe(true)
  stop()
  expect(clock.pending).toBe(0)
})

const withoutPair = () =>
  new TestCertificates({
    ...new TestAuthority('one').settingsFor('ignored'),
    certificate: undefined,
    key: undefined,
  })

/** A client whose server issues a certificate for this name, if the token is `good`. */
function startClient(name: string, token: string) {
  const source = new AutoEncrypt(withoutPair())
  const [clock, warnings, tokens] = [new ManualClock(), [] as string[], [] as unknown[]]
  const { certificate = '' } = new TestAuthority('issuer').settingsFor(name)
  const request = async (_: string, { headers }: ApiRequest): Promise<ApiReply> => {
    tokens.push(headers['x-consul-token'])
    const isAllowed = headers['x-consul-token'] === 'good'
    return {
      status: isAllowed ? 200 : 403,
      headers: {},
      body: Buffer.from(isAllowed ? certificate : 'denied'),
    }
  }
  source.start({
    link: { request },
    servers: { alive: () => [{ address: 'a:8300', node: 'a' } as ServerMember] },
    ring: undefined,
    node: 'web-1',
    token: () => token,
    wanted: { forHttps: true, dnsSan: [], ipSan: [] },
    clock,
    random: seededRandom(1),
    wallNowMs: Date.now,
    log: { ...silentLogger, warn: (sentence) => void warnings.push(sentence) },
  })
  return { source, warnings, tokens, certificate }
}

test('HTTPS uses the issued certificate, unless it has its own', async () => {
  const { source, certificate, warnings } = startClient('localhost', 'good')
  const configured = withoutPair()
  const https = source.forHttps(configured)
  await new Promise<void>((changed) => https.onChange(changed))
  expect([https.current?.certificate, warnings]).toEqual([certificate, []])
  const own = new TestAuthority('public').settingsFor('web-1.example.com')
  configured.set(own)
  expect(https.current).toBe(own)
})

test('the log says when older servers issue a certificate that is not for HTTPS', async () => {
  const { source, certificate, warnings } = startClient('client.dc1.consul', 'good')
  await eventually('it warns', () => warnings.length > 0)
  expect(warnings).toEqual([expect.stringMatching(/not valid for HTTPS; upgrade all servers/)])
  expect(source.current?.certificate).toBe(certificate)
})

test('a client without a token asks for one, and gets its first certificate with that of a caller', async () => {
  const { source, warnings, tokens, certificate } = startClient('localhost', '')
  await eventually('it warns', () => warnings.length > 0)
  expect(warnings).toEqual([
    expect.stringMatching(/node:write on "web-1", with 'proconsul acl set-agent-token/),
  ])
  const resolve = source.beforeResolving(async () => ({ status: 200, headers: {}, body: Buffer.alloc(0) }))
  const held: unknown[] = []
  for (const token of ['', 'bad', 'good', 'later']) {
    await resolve({ ...apiRequest('GET', '/'), headers: { 'x-consul-token': token } })
    held.push(source.current?.certificate)
  }
  expect(held).toEqual([undefined, undefined, certificate, certificate])
  expect(tokens).toEqual(['', 'bad', 'good'])
})

/** A client of servers whose clocks are ahead by `skewsMs`, which the test may change. */
function withServers(skewsMs: number[]) {
  const source = new AutoEncrypt(withoutPair())
  const clock = new ManualClock()
  const given: string[] = []
  source.start({
    link: {
      async request(address) {
        given.push(issued(skewsMs[Number(address)]))
        return { status: 200, headers: {}, body: Buffer.from(given.at(-1) as string) }
      },
    },
    servers: { alive: () => skewsMs.map((_, at) => ({ address: `${at}`, node: `${at}` }) as ServerMember) },
    ring: undefined,
    node: 'web-1',
    token: () => '',
    wanted: { forHttps: false, dnsSan: [], ipSan: [] },
    clock,
    random: seededRandom(1),
    wallNowMs: Date.now,
    log: silentLogger,
  })
  const planned = () => eventually('the next request is planned', () => clock.pending === 1)
  const pass = async (ms: number): Promise<void> => {
    await planned()
    clock.advance(ms)
    await planned()
  }
  return { source, given, pass }
}

test('a refused certificate is replaced within seconds, and lasting refusals cause a request every ten seconds at most', async () => {
  const { source, given, pass } = withServers([0])
  await pass(60_000)
  source.refused()
  await pass(3_000)
  expect([given.length, source.current?.certificate]).toEqual([2, given[1]])
  for (let second = 0; second < 60; second++) {
    source.refused()
    await pass(1_000)
  }
  expect(given.length).toBeGreaterThan(5)
  expect(given.length).toBeLessThanOrEqual(8)
})

test('a client goes on to the next server if one has a wrong clock', async () => {
  const { source, given, pass } = withServers([8 * hourMs, 0])
  await pass(0)
  expect([source.current?.certificate, source.conditions()]).toEqual([given[1], []])
})

test('a certificate that is not valid yet is reported and replaced, and replaces no valid one', async () => {
  const skewsMs = [8 * hourMs]
  const { source, given, pass } = withServers(skewsMs)
  await pass(0)
  expect(source.conditions()).toEqual([
    { code: 'certificate-not-valid', message: expect.stringContaining('is not valid until') },
  ])
  skewsMs[0] = 0
  await pass(250)
  expect([source.current?.certificate, source.conditions()]).toEqual([given[1], []])
  skewsMs[0] = 8 * hourMs
  await pass(600_000)
  expect([given.length, source.current?.certificate]).toEqual([3, given[1]])
})
