import { execFileSync } from 'node:child_process'
import { generateKeyPairSync, hash, X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { decodeProtectedHeader } from 'jose'
import { afterAll, expect, test } from 'vitest'
import { readConfig } from '../../../src/features/acl/login/auth-method.ts'
import { clientAuthsOf } from '../../../src/features/acl/login/oidc/client-auth.ts'
import { readOidcSettings } from '../../../src/features/acl/login/settings.ts'

const newKey = (): string =>
  String(
    generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey.export({ type: 'pkcs1', format: 'pem' }),
  )

const folder = mkdtempSync(join(tmpdir(), 'proconsul-assertion-'))
afterAll(() => rmSync(folder, { recursive: true }))
const PemKey = newKey()
writeFileSync(join(folder, 'key'), PemKey)
const PemCert = String(
  execFileSync('openssl', ['req', '-x509', '-key', join(folder, 'key'), '-subj', '/CN=a']),
)

async function headerWith(PrivateKey: object): Promise<object> {
  const settings = readConfig({ OIDCClientAssertion: { PrivateKey } }, readOidcSettings)
  const auth = clientAuthsOf(settings).get('private_key_jwt')
  const body = new URLSearchParams()
  await Promise.resolve(auth?.({ issuer: 'https://sso.example' }, { client_id: 'a' }, body, new Headers()))
  return decodeProtectedHeader(body.get('client_assertion') ?? '')
}

test('an assertion names its key by the ID and the thumbprints, if those are given', async () => {
  const { raw } = new X509Certificate(PemCert)
  expect(await headerWith({ PemKey })).toEqual({ alg: 'RS256' })
  expect(await headerWith({ PemKey, PemCert, KeyID: 'ours' })).toEqual({
    alg: 'RS256',
    kid: 'ours',
    x5t: hash('sha1', raw, 'base64url'),
    'x5t#S256': hash('sha256', raw, 'base64url'),
  })
})

test('the certificate must be that of the key', async () => {
  for (const wrong of [
    { PemKey, PemCert: 'a' },
    { PemKey: newKey(), PemCert },
  ])
    await expect(headerWith(wrong)).rejects.toThrow('must be the PEM-encoded certificate of PemKey')
})
