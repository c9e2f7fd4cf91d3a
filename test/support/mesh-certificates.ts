/** Checks certificates of the mesh as other programs do. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, createServer, type SecureContextOptions } from 'node:tls'
import { trustedPem, type Leaf, type Roots } from '../../src/features/mesh/ca/records.ts'

/** What a proxy has. */
export interface Identity {
  readonly leaf: Leaf
  readonly roots: Roots
}

/** Returns `OK`, or the complaint of `openssl verify`. */
export function verdictOf({ leaf, roots }: Identity, atMs = Date.now()): string {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-verify-'))
  try {
    writeFileSync(join(folder, 'roots.pem'), trustedPem(roots))
    writeFileSync(join(folder, 'leaf.pem'), leaf.certPem)
    const line = `verify -x509_strict -attime ${Math.floor(atMs / 1_000)} -CAfile roots.pem -untrusted leaf.pem leaf.pem`
    const { status, stderr } = spawnSync('openssl', line.split(' '), { cwd: folder, encoding: 'utf8' })
    return status === 0 ? 'OK' : stderr
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const optionsOf = ({ leaf, roots }: Identity): SecureContextOptions => ({
  cert: leaf.certPem,
  key: leaf.privateKeyPem,
  ca: trustedPem(roots),
})

/** Connects with mutual TLS. Resolves with the names that the receiver saw, and rejects if either side refuses the other. */
export async function handshake(caller: Identity, receiver: Identity): Promise<string> {
  const server = createServer({ ...optionsOf(receiver), requestCert: true }, (socket) => {
    socket.end(socket.getPeerCertificate().subjectaltname ?? '')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const socket = connect({
    ...optionsOf(caller),
    host: '127.0.0.1',
    port,
    checkServerIdentity: () => undefined,
  })
  try {
    const seen = (await socket.toArray()).join('')
    if (seen === '') throw new Error('the receiver refused the certificate')
    return seen
  } finally {
    socket.destroy()
    server.close()
  }
}
