/** The parts of `node:crypto` that use OpenSSL's own random numbers or the thread pool. These keys are no secrets. */
import { createPrivateKey, createPublicKey, KeyObject, sign as realSign } from 'node:crypto'
import { promisify } from 'node:util'
import { kernel, notSimulated } from '../kernel/kernel.ts'
import { Random } from '../kernel/random.ts'
import { signP256 } from './ecdsa.ts'

export const pureCrypto = `
  KeyObject X509Certificate constants createCipheriv createDecipheriv createHash createHmac createPrivateKey createPublicKey
  createSecretKey getHashes hash hkdfSync timingSafeEqual verify`

/** PKCS #8 up to the 32 bytes of the secret. */
const keyPrefixes: Readonly<Record<string, string>> = {
  'ec P-256': '3041020100301306072a8648ce3d020106082a8648ce3d030107042730250201010420',
  'ec prime256v1': '3041020100301306072a8648ce3d020106082a8648ce3d030107042730250201010420',
  ed25519: '302e020100300506032b657004220420',
}

const random = (): Random => kernel().current?.random ?? new Random('loading a module')

function getRandomValues<View extends ArrayBufferView>(view: View): View {
  random().fill(new Uint8Array(view.buffer, view.byteOffset, view.byteLength))
  return view
}

function randomBytes(count: number, callback?: unknown): Buffer {
  if (callback) notSimulated('randomBytes with a callback')
  return getRandomValues(Buffer.alloc(count))
}

export function uuidFrom(source: Random): string {
  const bytes = Buffer.alloc(16)
  source.fill(bytes)
  return bytes.toString('hex').replace(/(.{8})(.{4}).(.{3}).(.{3})(.{12})/, '$1-$2-4$3-8$4-$5')
}

const randomUUID = (): string => uuidFrom(random())

function generateKeyPairSync(
  type: string,
  options: { namedCurve?: string } = {},
): Record<'privateKey' | 'publicKey', KeyObject> {
  const kind = [type, ...Object.values(options)].join(' ')
  const prefix = keyPrefixes[kind] ?? notSimulated(`a new key of the kind "${kind}"`)
  // The first byte keeps the secret below the order of the curve.
  const key = Buffer.concat([Buffer.from(prefix, 'hex'), Buffer.of(1), randomBytes(31)])
  const privateKey = createPrivateKey({ key, format: 'der', type: 'pkcs8' })
  return { privateKey, publicKey: createPublicKey(privateKey) }
}

const generateKeyPair = Object.assign(() => notSimulated('generateKeyPair with a callback'), {
  [promisify.custom]: async (type: string, options?: object) => generateKeyPairSync(type, options),
})

function sign(algorithm: string | null, bytes: Uint8Array, key: unknown, callback?: unknown): Buffer {
  if (callback || !(key instanceof KeyObject)) notSimulated('sign with options or a callback')
  if (key.asymmetricKeyType === 'ed25519' || key.asymmetricKeyType === 'rsa')
    return realSign(algorithm, bytes, key)
  if (algorithm === 'sha256' && key.asymmetricKeyDetails?.namedCurve === 'prime256v1')
    return signP256(bytes, key)
  return notSimulated(`a signature with ${algorithm} and this key`)
}

export const simulatedCrypto = {
  generateKeyPair,
  generateKeyPairSync,
  getRandomValues,
  randomBytes,
  randomInt: (from: number, to?: number) =>
    to === undefined ? random().below(from) : from + random().below(to - from),
  randomUUID,
  sign,
}
