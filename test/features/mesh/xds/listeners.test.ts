import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { silentLogger, type Logger } from '../../../../src/base/logger.ts'
import { silentMetrics } from '../../../../src/domain/metrics.ts'
import type { AgentConfig } from '../../../../src/config/config.ts'
import type { Proxies } from '../../../../src/features/mesh/xds/status/open.ts'
import type { AgentBasics, AgentPorts, ServingPorts } from '../../../../src/features/feature.ts'
import { openXds } from '../../../../src/features/mesh/xds/feature.ts'
import { openListeners } from '../../../../src/features/mesh/xds/listeners.ts'
import type { ConditionSource } from '../../../../src/ports/conditions.ts'
import { client, load, write } from '../../../config/loading.ts'
import { claimNet } from '../../../support/loopback-net.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { OpensslAuthority, type Pair } from '../../../support/openssl.ts'
import { Certificates } from '../../../../src/agent/tls/certificates.ts'
import { tlsOf } from '../../../../src/config/tls-ports.ts'
import { tlsFilesOf } from '../../../../src/config/tls.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-xds-'))
const authority = new OpensslAuthority(folder)
const [first, second] = [authority.issue('first'), authority.issue('second')]
const pem = ({ cert, key }: Pair) => ({ cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') })

afterAll(() => rmSync(folder, { recursive: true, force: true }))

function configOf(host: string, settings: object): AgentConfig {
  const { config, problems } = load(`${client} -client=${host} -config-file=${write('xds.json', settings)}`)
  if (!config) throw new Error(problems.join('\n'))
  return config
}

const withTls = (host: string, grpc: object, more = {}) =>
  configOf(host, { ports: { grpc_tls: 8503 }, tls: { grpc }, ...more })
const files = ({ cert, key }: Pair) => ({ cert_file: cert, key_file: key })

async function open(config: AgentConfig) {
  const errors: string[] = []
  const log: Logger = { ...silentLogger, error: (text) => void errors.push(text), child: () => log }
  const agent = {
    config,
    tools: { clock: new ManualClock(), log, metrics: silentMetrics },
    conditions: { add: () => {} },
  } as unknown as AgentBasics
  const certificates = new Certificates(tlsOf(config), { ...agent.tools, wallNowMs: Date.now })
  const { grpc } = certificates
  const issued = {
    current: { ...grpc.current!, certificate: pem(second).cert, key: pem(second).key },
    onChange: () => () => {},
  }
  const listeners = await openListeners(
    agent,
    {
      api: () => Promise.reject(new Error('no stream begins in these tests')),
      apiInAgentDefault: () => Promise.reject(new Error('xDS uses only default')),
      tokens: undefined,
      callers: undefined,
      refusals: { note: () => {} },
      grpcTls: grpc.current && !grpc.current.certificate ? issued : grpc,
    },
    () => Promise.resolve({} as Proxies),
  )
  onTestFinished(() => listeners.stop())
  return { listeners, errors, certificates }
}

/** Resolves with the name in the certificate once the server speaks HTTP/2. */
async function nameAt(host: string, own?: Pair): Promise<unknown> {
  const socket = connect({
    host,
    port: 8503,
    servername: 'localhost',
    ca: authority.pem,
    ALPNProtocols: ['h2'],
    ...(own && pem(own)),
  })
  try {
    await once(socket, 'data')
    return socket.getPeerCertificate().subject.CN
  } finally {
    socket.destroy()
  }
}

test('a port that another program has is logged and reported as closed', async () => {
  const other = createServer().listen(0, `${net}.1`)
  await once(other, 'listening')
  onTestFinished(() => void other.close())
  const { listeners, errors } = await open(
    configOf(`${net}.1`, { ports: { grpc: (other.address() as AddressInfo).port } }),
  )
  expect(listeners.ports).toEqual({ Plaintext: -1, TLS: -1 })
  expect(errors).toEqual([expect.stringContaining('cannot open a gRPC port')])
})

test('a reload takes a new certificate, and keeps the old one if the new one is unusable', async () => {
  const host = `${net}.2`
  const { certificates } = await open(withTls(host, files(first)))
  const reload = (pair: Pair): void => certificates.read(tlsOf(withTls(host, files(pair))))()
  expect(tlsFilesOf(tlsOf(withTls(host, files(first))))).toEqual([first.cert, first.key])
  expect(() => reload({ ...second, key: first.key })).toThrow('does not match')
  expect(() => reload(authority.issue('expired', { days: -1 }))).toThrow('the current one stays in use')
  expect([await nameAt(host), certificates.warnings]).toEqual([
    'first',
    [expect.stringMatching(/CN=first.* expires/)],
  ])
  reload(authority.issue('renewed', { days: 90 }))
  expect([await nameAt(host), certificates.warnings]).toEqual(['renewed', []])
})

test('unusable files close the port, and stop neither the start nor a reload', async () => {
  const config = withTls(`${net}.6`, files({ ...second, key: first.key }))
  const { listeners, errors, certificates } = await open(config)
  certificates.read(tlsOf(config))()
  expect([listeners.ports.TLS, errors]).toEqual([-1, ['cannot use the certificate for ports.grpc_tls']])
  expect(certificates.conditions()).toEqual([
    { code: 'certificate-missing', message: expect.stringContaining(first.key) },
  ])
})

test('verify_incoming refuses clients without a certificate', async () => {
  const host = `${net}.3`
  await open(withTls(host, { ...files(first), ca_file: authority.file, verify_incoming: true }))
  expect(await nameAt(host, second)).toBe('first')
  await expect(nameAt(host)).rejects.toThrow('certificate required')
})

test('use_auto_cert serves the certificate of auto_encrypt', async () => {
  const host = `${net}.4`
  const config = withTls(
    host,
    { use_auto_cert: true },
    { auto_encrypt: { tls: true }, ca_file: authority.file },
  )
  expect(config.tls.autoEncrypt.forHttps).toBe(true)
  await open(config)
  expect(await nameAt(host)).toBe('second')
})

test('an agent with proxies that can open no gRPC port has a condition', async () => {
  const other = createServer().listen(0, `${net}.5`)
  await once(other, 'listening')
  onTestFinished(() => void other.close())
  const config = configOf(`${net}.5`, { ports: { grpc: (other.address() as AddressInfo).port } })
  const sources: ConditionSource[] = []
  const conditions = { add: (source: ConditionSource) => sources.push(source) }
  const feature = openXds(
    { config, tools: { log: silentLogger }, conditions } as unknown as AgentBasics,
    () => [],
  )
  const services = new Map([['web', { kind: '' }]])
  const ports = { local: { services: () => services } } as unknown as AgentPorts & ServingPorts
  feature.start?.(ports)
  await feature.serve?.(ports)
  const codes = (): string[] => sources.flatMap((source) => source()).map(({ code }) => code)
  expect(codes()).toEqual([])
  services.set('web-sidecar-proxy', { kind: 'connect-proxy' })
  expect(codes()).toEqual(['proxy-outdated'])
})
