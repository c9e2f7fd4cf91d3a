/** Installs a key in the keyring of the given folder, while its system calls are recorded. */
import { join } from 'node:path'
import { silentLogger } from '../../../src/base/logger.ts'
import { Secret } from '../../../src/base/secret.ts'
import { openKeyring } from '../../../src/gossip/driver/keyring.ts'

const key = new Secret(Buffer.alloc(32, 1).toString('base64'))
const keyringFile = join(process.argv[2] as string, 'serf/local.keyring')
const ring = await openKeyring({ key, keyringFile, verifyIncoming: true, verifyOutgoing: true }, silentLogger)
console.log((await ring?.install(Buffer.alloc(32, 2))) ?? 'installed')
