/** Every file that the agent tells Envoy to read, renewed in every way. All rows share the wait for one resend. */
import { copyFileSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer, request, type RequestOptions } from 'node:https'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { allHttp, gateway, httpRoute, inFiles, on, web } from '../../features/mesh/api-gateway/written.ts'
import { eventually } from '../../support/eventually.ts'
import { findProgram } from '../../support/find-program.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { call, describing, EnvoyMesh } from './envoy-mesh.ts'

type Place = (from: string, to: string) => void
type Files = Readonly<Record<'ca' | 'cert' | 'key', string>>

const move: Place = (from, to) => {
  copyFileSync(from, `${to}.new`)
  renameSync(`${to}.new`, to)
}
const link: Place = (from, to) => {
  rmSync(to, { force: true })
  symlinkSync(from, to)
}
const omit: Place = () => {}

const ways = [
  { name: 'moved', first: copyFileSync, renew: move },
  { name: 'overwritten', first: copyFileSync, renew: copyFileSync },
  { name: 'relinked', first: link, renew: link },
  { name: 'written-late', first: omit, renew: copyFileSync },
  { name: 'moved-late', first: omit, renew: move },
].map((way, at) => ({ ...way, port: 8443 + at }))
const mismatched = { name: 'mismatched', port: 8442 }

function gatewayWith(tls: object): object {
  const listeners = [...ways, mismatched].map(({ name: Name, port: Port }) =>
    web({ Name, Port, TLS: { Certificates: [{ Kind: 'file-system-certificate', Name }], ...tls } }),
  )
  return gateway(web(), ...listeners)
}

describe.skipIf(!findProgram('envoy'))('the files of gateways', () => {
  let mesh: EnvoyMesh
  let ca: string
  const filesOf = (name: string): Files => {
    const folder = join(mesh.folder, name)
    return { ca: join(folder, 'ca'), cert: join(folder, 'cert'), key: join(folder, 'key') }
  }
  function put(place: Place, from: Files, name: string): void {
    mkdirSync(join(mesh.folder, name), { recursive: true })
    for (const kind of ['ca', 'key', 'cert'] as const) place(from[kind], filesOf(name)[kind])
  }
  function issue(name: string): Files {
    const authority = new OpensslAuthority(join(mesh.folder, name), name)
    return { ca: authority.file, ...authority.issue('site') }
  }
  /** The caller and the service outside trust only the new CA, and the service has a certificate from it. */
  const uses = {
    'Certificate and PrivateKey': ({ port }: { readonly port: number }) => {
      const options: RequestOptions = { host: mesh.host, port, servername: 'localhost', ca }
      return call(options, request).then(({ headers }) => headers['server'] === 'envoy')
    },
    'CAFile, CertFile and KeyFile': ({ name }: { readonly name: string }) =>
      call({ host: mesh.host, port: 8080, headers: { host: `${name}.test` } }).then(
        ({ body }) => body === 'outside',
      ),
  }
  const rows = Object.entries(uses).flatMap(([files, use]) =>
    ways.map((way) => [files, way.name, () => use(way)] as const),
  )

  beforeAll(async () => {
    mesh = new EnvoyMesh(await claimNet())
    const [old, renewed] = [issue('old'), issue('renewed')]
    ca = await readFile(renewed.ca, 'utf8')
    const tls = {
      ca,
      cert: await readFile(renewed.cert),
      key: await readFile(renewed.key),
      requestCert: true,
    }
    await Promise.all([mesh.start(), mesh.serve(createServer(tls, describing('outside')), 8001)])
    await mesh.write(allHttp)
    await mesh.intend('*', { edge: 'allow' })
    for (const { name, first } of ways) {
      put(first, old, name)
      await mesh.register(name, { Port: 8001 })
      await mesh.write(
        inFiles(name, filesOf(name)),
        httpRoute(name, { ...on('web'), Hostnames: [`${name}.test`] }),
      )
    }
    const Services = ways.map(({ name }) => {
      const files = filesOf(name)
      return { Name: name, CAFile: files.ca, CertFile: files.cert, KeyFile: files.key, SNI: 'localhost' }
    })
    put(copyFileSync, renewed, mismatched.name)
    await mesh.write(inFiles(mismatched.name, filesOf(mismatched.name)))
    await mesh.write({ Kind: 'terminating-gateway', Name: 'exit', Services }, gatewayWith({}))
    await mesh.register('edge', { Kind: 'api-gateway', Port: 21000 })
    await mesh.register('exit', { Kind: 'terminating-gateway', Port: 21001 })
    await mesh.startEnvoys('edge', 'exit')
    for (const [files, name, works] of rows)
      if (await works().catch(() => false)) throw new Error(`${files} work before they are ${name}`)
    for (const { name, renew } of ways) put(renew, renewed, name)
    copyFileSync(old.cert, filesOf(mismatched.name).cert)
  })

  afterAll(() => mesh.stop())

  test.each(rows)('Envoy uses %s after they were %s', async (_files, _way, works) => {
    expect(await eventually('the new files are in use', works)).toBe(true)
  })

  test('a new certificate without its key is reported, and the former one stays in use', async () => {
    await eventually('a condition names it', async () => {
      const { Stats } = await mesh.agent.get<{ Stats: { conditions?: object } }>('/v1/agent/self')
      return /proxy-outdated.*mismatched.*does not match the key/.test(JSON.stringify(Stats.conditions ?? {}))
    })
    expect(await uses['Certificate and PrivateKey'](mismatched)).toBe(true)
  })

  test('the listener of such a certificate can still change', async () => {
    const modified = (): Promise<number> => mesh.stat('edge', 'listener_manager.listener_modified')
    const before = await modified()
    await mesh.write(gatewayWith({ MinVersion: 'TLSv1_3' }))
    await eventually('every listener has changed', async () => (await modified()) > before + ways.length)
    expect(await uses['Certificate and PrivateKey'](mismatched)).toBe(true)
  })
})
