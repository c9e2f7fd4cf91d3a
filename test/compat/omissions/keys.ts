/** A certificate with its key, and a JWT that the key has signed. */
import { createPublicKey, sign } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { Folder } from '../../interop/program.ts'
import { OpensslAuthority } from '../../support/openssl.ts'

const folder = new Folder()
const files = new OpensslAuthority(folder.path).issue('site', { names: 'DNS:site.test' })
export const certificate = readFileSync(files.cert, 'utf8')
export const privateKey = readFileSync(files.key, 'utf8')
folder.remove()

export const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'pem' })

const claims = { iss: 'issuer', aud: 'registry', sub: 'web', groups: ['a'], nbf: 1, exp: 4e9 }
const signed = [{ alg: 'ES256', typ: 'JWT' }, claims]
  .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
  .join('.')
const signature = sign('sha256', Buffer.from(signed), { key: privateKey, dsaEncoding: 'ieee-p1363' })
export const jwt = `${signed}.${signature.toString('base64url')}`
