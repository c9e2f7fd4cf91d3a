/** `ECDHCurves` of the `mesh` entry, between two real Envoys. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { findProgram } from '../../support/find-program.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { EnvoyMesh, Line, tcpApplication } from './envoy-mesh.ts'

describe.skipIf(!findProgram('envoy'))('curves with Envoy', () => {
  let mesh: EnvoyMesh

  beforeAll(async () => {
    mesh = new EnvoyMesh(await claimNet())
    await Promise.all([mesh.start(), mesh.serve(tcpApplication('db'), 8001)])
    await mesh.intend('db', { web: 'allow' })
    await mesh.sidecar('db', 'db', 21000, { LocalServicePort: 8001 })
    await mesh.sidecar('web', 'web', 21001, {
      LocalServicePort: 8001,
      Upstreams: [mesh.upstream('db', 9001)],
    })
    await mesh.startEnvoys('db', 'web')
  })

  afterAll(() => mesh.stop())

  test.each([
    ['P-521', 'TLSv1_3', ['P-521']],
    ['X25519MLKEM768', 'TLSv1_3', ['X25519MLKEM768']],
    ['P-384', 'TLSv1_2', ['P-256', 'P-384']],
  ])('calls use %s with %s', async (curve, TLSMaxVersion, offered) => {
    const TLS = { Incoming: { ECDHCurves: [curve], TLSMaxVersion }, Outgoing: { ECDHCurves: offered } }
    await mesh.write({ Kind: 'mesh', TLS })
    await eventually('a call succeeds with that curve', async () => {
      const line = new Line({ host: mesh.host, port: 9001 })
      const greeting = await line.read().finally(() => line.close())
      return greeting === 'db' && (await mesh.stat('web', `ssl.curves.${curve}`)) > 0
    })
    expect(await mesh.rejections()).toEqual([])
  })
})
