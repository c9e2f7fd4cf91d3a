import { generateKeyPairSync, X509Certificate, type KeyObject } from 'node:crypto'
import { AsnConvert } from '@peculiar/asn1-schema'
import { Certificate } from '@peculiar/asn1-x509'
import { expect, test } from 'vitest'
import { createCertificate } from '../../src/rpc/certificate.ts'

const period = { notBefore: new Date(0), notAfter: new Date('9999-12-31T23:59:59Z') }
const issuerName = { C: 'US', O: 'Example', CN: 'Authority' }

test.each([
  ['ed25519', generateKeyPairSync('ed25519')],
  ['ec', generateKeyPairSync('ec', { namedCurve: 'P-256' })],
])('an authority with a key of type %s signs valid certificates', (_, { publicKey, privateKey }) => {
  const issuer = { name: issuerName, key: privateKey }
  const make = (subject: object, key: KeyObject, more: object): X509Certificate =>
    new X509Certificate(createCertificate({ ...period, subject, publicKey: key, issuer, ...more }))
  const authority = make(issuerName, publicKey, { isAuthority: true, serialNumber: Buffer.of(0x80) })
  expect(authority.checkIssued(authority) && authority.verify(publicKey)).toBe(true)
  expect(authority.ca).toBe(true)
  // A serial number is positive.
  expect(authority.serialNumber).toBe('80')
  expect(authority.subject).toBe('C=US\nO=Example\nCN=Authority')
  expect(authority.validTo).toBe('Dec 31 23:59:59 9999 GMT')

  const own = generateKeyPairSync('ed25519')
  const certificate = make({ CN: 'web-1' }, own.publicKey, {
    purposes: ['server', 'client'],
    dnsNames: ['web-1.example', 'localhost'],
    ipAddresses: ['127.0.0.1', '2001:db8::1'],
    uris: ['spiffe://example'],
  })
  expect(certificate.checkIssued(authority) && certificate.verify(publicKey)).toBe(true)
  expect(certificate.checkPrivateKey(own.privateKey)).toBe(true)
  expect(certificate.ca).toBe(false)
  expect(certificate.checkHost('web-1.example')).toBe('web-1.example')
  expect(certificate.checkIP('127.0.0.1')).toBe('127.0.0.1')
  expect(certificate.checkIP('2001:db8::1')).toBe('2001:db8::1')
  expect(certificate.subjectAltName).toContain('URI:spiffe://example')
  expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'])
})

test.each([
  [[0x00, 0x01, 0x02], '0102'],
  [[0x00, 0x80], '80'],
])('a serial number can start with a zero byte: %j', (bytes, shown) => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const issuer = { name: issuerName, key: privateKey }
  const request = { ...period, subject: issuerName, publicKey, issuer, serialNumber: Buffer.from(bytes) }
  expect(new X509Certificate(createCertificate(request)).serialNumber).toBe(shown)
})

test.each([
  ['ed25519', generateKeyPairSync('ed25519')],
  ['ec', generateKeyPairSync('ec', { namedCurve: 'P-521' })],
  ['rsa', generateKeyPairSync('rsa', { modulusLength: 2048 })],
])('a certificate of type %s has the bytes that the library would write', (_, { publicKey, privateKey }) => {
  const issuer = { name: issuerName, key: privateKey }
  const pem = createCertificate({ ...period, subject: {}, publicKey, issuer })
  const bytes = Buffer.from(pem.replaceAll(/-----.*-----/g, ''), 'base64')
  expect(Buffer.from(AsnConvert.serialize(AsnConvert.parse(bytes, Certificate)))).toEqual(bytes)
})
