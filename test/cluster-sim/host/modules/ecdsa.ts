/** ECDSA whose nonce depends only on the key and the message. OpenSSL draws a random one. Only for simulations. */
import { createECDH, hash, type KeyObject } from 'node:crypto'

const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n

const numberOf = (bytes: Buffer): bigint => BigInt(`0x${bytes.toString('hex')}`)
const bytesOf = (value: bigint): Buffer => Buffer.from(value.toString(16).padStart(64, '0'), 'hex')

/** Returns the signature in DER. */
export function signP256(message: Uint8Array, key: KeyObject): Buffer {
  const secret = Buffer.from(key.export({ format: 'jwk' }).d ?? '', 'base64url')
  const digest = hash('sha256', message, 'buffer')
  const nonce = 1n + (numberOf(hash('sha256', Buffer.concat([secret, digest]), 'buffer')) % (order - 1n))
  const curve = createECDH('prime256v1')
  curve.setPrivateKey(bytesOf(nonce))
  const r = numberOf(curve.getPublicKey().subarray(1, 33)) % order
  const s = (inverseOf(nonce) * (numberOf(digest) + r * numberOf(secret))) % order
  const integers = Buffer.concat([derInteger(r), derInteger(s)])
  return Buffer.concat([Buffer.of(0x30, integers.length), integers])
}

/** By Fermat's little theorem. */
function inverseOf(value: bigint): bigint {
  let result = 1n
  let power = value
  for (let exponent = order - 2n; exponent > 0n; exponent >>= 1n) {
    if (exponent & 1n) result = (result * power) % order
    power = (power * power) % order
  }
  return result
}

function derInteger(value: bigint): Buffer {
  const length = Math.floor(value.toString(2).length / 8) + 1
  return Buffer.concat([
    Buffer.of(0x02, length),
    Buffer.from(value.toString(16).padStart(2 * length, '0'), 'hex'),
  ])
}
