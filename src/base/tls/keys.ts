/** All new key pairs and signatures. OpenSSL has its own randomness and threads, so the simulator replaces this module. */
import { generateKeyPair, generateKeyPairSync, sign, type KeyObject } from 'node:crypto'
import { promisify } from 'node:util'

type KeyPair = { readonly publicKey: KeyObject; readonly privateKey: KeyObject }

const generate = promisify(generateKeyPair)

export const newKeyPair = (curve: 'P-256' | 'ed25519' = 'P-256'): KeyPair =>
  curve === 'ed25519' ? generateKeyPairSync(curve) : generateKeyPairSync('ec', { namedCurve: curve })

/** In the thread pool, because a key for RSA can take seconds. */
export const newKeyPairInBackground = (type: string, bits: number): Promise<KeyPair> =>
  type === 'rsa' ? generate('rsa', { modulusLength: bits }) : generate('ec', { namedCurve: `P-${bits}` })

/** With SHA-256, unless the type of the key has its own hash. */
export const signatureOf = (bytes: Buffer, key: KeyObject): Buffer =>
  sign(key.asymmetricKeyType === 'ed25519' ? null : 'sha256', bytes, key)
