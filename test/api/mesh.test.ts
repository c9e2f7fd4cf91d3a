import { expect, test } from 'vitest'
import { createMeshRoot } from '../../src/server/leader/mesh-root.ts'
import { createClientAuthority } from '../../src/agent/tls/client-authority.ts'
import { aclWorld } from '../support/acl-world.ts'
import { ask, registryWorld } from '../support/api-world.ts'

test('a cluster shows the root of its trust domain on both paths, as soon as it has one', async () => {
  const { api, registry } = registryWorld()
  const paths = ['GET /v1/agent/connect/ca/roots', 'GET /v1/connect/ca/roots']
  for (const path of paths) expect((await ask(api, path)).status).toBe(500)
  registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'c1' })
  const value = await createMeshRoot('c1', Date.UTC(2030, 0))
  registry.apply({ type: 'set-metadata', key: 'mesh-root', value })
  for (const path of paths) {
    const { json, headers } = await ask(api, path)
    expect(headers).toMatchObject({ 'X-Consul-Index': '1' })
    expect(json).toMatchObject({
      TrustDomain: 'c1.consul',
      ActiveRootID: expect.stringMatching(/^([\da-f]{2}:){19}[\da-f]{2}$/),
      Roots: [
        {
          RootCert: expect.stringMatching(/^-----BEGIN CERTIFICATE-----\n/),
          SigningKeyID: expect.stringMatching(/^([\da-f]{2}:){31}[\da-f]{2}$/),
          NotAfter: '2040-01-01T00:00:00Z',
          Active: true,
        },
      ],
    })
  }
})

test('with auto_encrypt, the root is the authority of clients, also as PEM, and never with its key', async () => {
  const { api, registry } = registryWorld()
  registry.apply({ type: 'set-metadata', key: 'mesh-root', value: await createMeshRoot('c1', 0) })
  const before = await ask(api, 'GET /v1/connect/ca/roots?pem=true')
  const value = await createClientAuthority()
  registry.apply({ type: 'set-metadata', key: 'client-authority', value })
  const certificate = value.slice(0, value.indexOf('-----BEGIN PRIVATE'))
  const { text, headers } = await ask(api, 'GET /v1/connect/ca/roots?pem=true')
  expect([text, headers['Content-Type']]).toEqual([certificate, 'application/pem-certificate-chain'])
  expect(before.text).not.toBe(text)
  const { json } = await ask(api, 'GET /v1/connect/ca/roots?pem=false')
  expect(json).toMatchObject({ Roots: [{ RootCert: certificate, Active: true }] })
  expect((await ask(api, 'GET /v1/connect/ca/roots?pem=maybe')).status).toBe(400)
})

test('tools that only read find a mesh without members', async () => {
  const { api } = registryWorld()
  const lists = [
    'health/connect/web',
    'health/ingress/web',
    'catalog/connect/web',
    'peerings',
    'exported-services',
  ]
  for (const path of [...lists, 'config/service-defaults', 'connect/intentions']) {
    const { status, headers, json } = await ask(api, `GET /v1/${path}`)
    expect({ path, status, index: headers['X-Consul-Index'], json }).toEqual({
      path,
      status: 200,
      index: '1',
      json: [],
    })
  }
})

test('blocking queries for the mesh wait for their whole time', async () => {
  const { api, clock } = registryWorld()
  const reply = ask(api, 'GET /v1/health/connect/web?index=1&wait=10s')
  await clock.advanceUntil(() => clock.pending > 0, 0)
  expect(clock.nowMs()).toBe(0)
  clock.advance(11_000)
  expect((await reply).json).toEqual([])
})

test.each(['allow', 'deny'] as const)(
  'with the default policy %s, so are all connections',
  async (defaultPolicy) => {
    const { json } = await aclWorld({ defaultPolicy }).ask(
      'GET /v1/connect/intentions/check?source=a&destination=b',
    )
    expect(json).toEqual({ Allowed: defaultPolicy === 'allow' })
  },
)
