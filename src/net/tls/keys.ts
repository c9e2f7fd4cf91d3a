/** All new key pairs and signatures. OpenSSL has its own randomness and threads, so the simulator replaces this module. */
import { generateKeyPair, generateKeyPairSync, sign, type KeyObject } from 'node:crypto'
import { promisify } from 'node:util'

type KeyPair = { readonly publicKey: KeyObject; readonly privateKey: KeyObject }

const generate = promisify(generateKeyPair)

export const newKeyPair = (curve: 'P-256' | 'ed25519' = 'P-256'): KeyPair =>
  curve === 'ed25519' ? generateKeyPairSync(curve) : generateKeyPairSync('ec', { namedCurve: curve })

/** Runs in the thread pool, because generating an RSA key can take seconds. */
export const newKeyPairInBackground = (type: string, bits: number): Promise<KeyPair> =>
  type === 'rsa' ? generate('rsa', { modulusLength: bits }) : generate('ec', { namedCurve: `P-${bits}` })

/** Signs with SHA-256, unless the key type has a built-in hash. */
export const signatureOf = (bytes: Buffer, key: KeyObject): Buffer =>
  sign(key.asymmetricKeyType === 'ed25519' ? null : 'sha256', bytes, key)
