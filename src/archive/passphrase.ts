/**
 * Passphrases in the age format. The library supports them too, but blocks the process for seconds, during which the lock would expire.
 * Node.js computes scrypt in the background.
 */
import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto'
import { promisify } from 'node:util'
import { Stanza, type Identity, type Recipient } from 'age-encryption'

/** scrypt takes this power of two as its cost. */
const defaultCost = 16
const costMax = 20
const tagBytes = 16
const cipher = 'chacha20-poly1305'
/** Each key encrypts only one text, so that the nonce can be constant. */
const nonce = Buffer.alloc(12)

type Derive = (phrase: string, salt: Buffer, length: number, options: object) => Promise<Buffer>

function keyFrom(passphrase: string, salt: Buffer, cost: number): Promise<Buffer> {
  const options = { N: 2 ** cost, r: 8, p: 1, maxmem: 2 ** (cost + 11) }
  const labelled = Buffer.concat([Buffer.from('age-encryption.org/v1/scrypt'), salt])
  return (promisify(scrypt) as Derive)(passphrase, labelled, 32, options)
}

export function passphraseRecipient(passphrase: string): Recipient {
  return {
    async wrapFileKey(fileKey) {
      const salt = randomBytes(16)
      const key = await keyFrom(passphrase, salt, defaultCost)
      const seal = createCipheriv(cipher, key, nonce, { authTagLength: tagBytes })
      const body = Buffer.concat([seal.update(fileKey), seal.final(), seal.getAuthTag()])
      return [new Stanza(['scrypt', salt.toString('base64').replaceAll('=', ''), String(defaultCost)], body)]
    },
  }
}

export function passphraseIdentity(passphrase: string): Identity {
  return {
    async unwrapFileKey([stanza, ...others]) {
      const [kind, salt = '', cost = ''] = stanza?.args ?? []
      if (!stanza || kind !== 'scrypt' || others.length > 0) return null
      if (!/^[1-9]\d?$/.test(cost) || Number(cost) > costMax) throw new Error(`its scrypt cost is ${cost}`)
      const key = await keyFrom(passphrase, Buffer.from(salt, 'base64'), Number(cost))
      const open = createDecipheriv(cipher, key, nonce, { authTagLength: tagBytes })
      open.setAuthTag(stanza.body.subarray(-tagBytes))
      try {
        return Buffer.concat([open.update(stanza.body.subarray(0, -tagBytes)), open.final()])
      } catch {
        return null
      }
    },
  }
}
