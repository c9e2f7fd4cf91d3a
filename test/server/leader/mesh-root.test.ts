import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { createMeshRoot } from '../../../src/server/leader/mesh-root.ts'

const clusterId = '5f0c0000-0000-4000-8000-00000000009a'

test('the root of the mesh is a good certificate of an authority, signed by itself', async () => {
  const certificate = new X509Certificate(await createMeshRoot(clusterId, Date.UTC(2030, 0, 2, 3, 4, 5)))
  expect(certificate.ca).toBe(true)
  expect(certificate.checkIssued(certificate)).toBe(true)
  expect(certificate.verify(certificate.publicKey)).toBe(true)
  expect(certificate.subject).toBe('CN=Proconsul CA 5f0c0000')
  expect(certificate.subjectAltName).toBe(`URI:spiffe://${clusterId}.consul`)
  expect(certificate.validFromDate.toISOString()).toBe('2030-01-02T03:04:05.000Z')
  expect(certificate.validToDate.toISOString()).toBe('2040-01-02T03:04:05.000Z')
})

test('it may end in the second half of the century', async () => {
  const certificate = new X509Certificate(await createMeshRoot(clusterId, Date.UTC(2045, 0)))
  expect(certificate.validToDate.toISOString()).toBe('2055-01-01T00:00:00.000Z')
})
