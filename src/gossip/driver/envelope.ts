/** Adds and removes the outer layers of packets and streams: the label of the pool, and encryption. */
import type { KeyObject } from 'node:crypto'
import { invariant } from '../../base/invariant.ts'
import { type StreamRules, encryptedHead } from '../wire/frame.ts'
import { swimType } from '../wire/swim-messages.ts'
import { seal, sealBytes, unseal } from './cipher.ts'
import type { Keyring } from './keyring.ts'

export interface EnvelopeParts {
  /** Distinguishes pools that share addresses. Up to 255 bytes, empty for none. */
  readonly label: string
  /** Undefined if nothing is encrypted. */
  readonly ring: Keyring | undefined
  /** Whether unencrypted messages are refused. */
  readonly verifyIncoming: boolean
  /** Whether outgoing messages are encrypted. */
  readonly verifyOutgoing: boolean
}

const nothing = Buffer.alloc(0)

export class Envelope {
  /** Number of bytes added to each packet. */
  readonly overheadBytes: number
  /** For streams opened by others. */
  readonly requestRules: StreamRules
  /** For answers on our own streams. They have no label header, although the label is authenticated. */
  readonly answerRules: StreamRules
  readonly #label: Buffer
  readonly #labelHeader: Buffer
  readonly #ring: Keyring | undefined
  /** The keyring, if outgoing messages are encrypted. */
  readonly #sealing: Keyring | undefined
  readonly #plaintextAllowed: boolean

  constructor({ label, ring, verifyIncoming, verifyOutgoing }: EnvelopeParts) {
    this.#label = Buffer.from(label)
    invariant(this.#label.length <= 255, 'the label of a pool has at most 255 bytes', { label })
    this.#labelHeader =
      label === '' ? nothing : Buffer.from([swimType.label, this.#label.length, ...this.#label])
    this.#ring = ring
    this.#plaintextAllowed = !ring || !verifyIncoming
    this.#sealing = verifyOutgoing ? ring : undefined
    this.overheadBytes = this.#labelHeader.length + (this.#sealing ? sealBytes : 0)
    this.answerRules = {
      labelHeader: nothing,
      plaintextAllowed: this.#plaintextAllowed,
      ...(ring && {
        decrypt: (sealed, head) => open(sealed, ring, Buffer.concat([head, this.#label])),
      }),
    }
    this.requestRules = { ...this.answerRules, labelHeader: this.#labelHeader }
    if (ring?.remedy) this.answerRules = { ...this.answerRules, remedy: ring.remedy }
  }

  /** For one stream that another agent has opened. A managed keyring answers with its key, because a new server lacks the primary one. */
  incoming(): { readonly rules: StreamRules; readonly wrapAnswer: (frame: Buffer) => Buffer } {
    const ring = this.#ring
    if (!ring?.remedy) return { rules: this.requestRules, wrapAnswer: (frame) => this.wrapAnswer(frame) }
    let used: KeyObject | undefined
    const decrypt = (sealed: Buffer, head: Buffer): Buffer | undefined => {
      let plain: Buffer | undefined
      used = ring.keys.find((key) => (plain = unseal(sealed, [key], Buffer.concat([head, this.#label]))))
      return plain
    }
    return { rules: { ...this.requestRules, decrypt }, wrapAnswer: (frame) => this.wrapAnswer(frame, used) }
  }

  wrapPacket(plain: Buffer): Buffer {
    const body = this.#sealing ? seal(plain, this.#sealing.primary, { bound: this.#label }) : plain
    return this.#labelHeader.length === 0 ? body : Buffer.concat([this.#labelHeader, body])
  }

  /** Returns the content, or the reason why the packet must be dropped. */
  openPacket(packet: Buffer): Buffer | string {
    const { length } = this.#labelHeader
    if (length > 0 && !packet.subarray(0, length).equals(this.#labelHeader))
      return 'a packet with a different label or none'
    const body = length > 0 ? packet.subarray(length) : packet
    if (!this.#ring) return body
    const plain = open(body, this.#ring, this.#label)
    if (plain) return plain
    if (this.#plaintextAllowed) return body
    const refusal = 'a packet that is not encrypted with any of our keys'
    return this.#ring.remedy
      ? `${refusal}; this is normal until a new or returning agent has fetched the gossip key`
      : refusal
  }

  /** Whether a packet that `openPacket` accepted was encrypted with our primary key. */
  hasPrimaryKey(packet: Buffer): boolean {
    const body = packet.subarray(this.#labelHeader.length)
    return this.#ring !== undefined && unseal(body, [this.#ring.primary], this.#label) !== undefined
  }

  wrapRequest(frame: Buffer): Buffer {
    return Buffer.concat([this.#labelHeader, this.wrapAnswer(frame)])
  }

  wrapAnswer(frame: Buffer, key = this.#sealing?.primary): Buffer {
    if (!key) return frame
    const head = encryptedHead(sealBytes + frame.length)
    const bound = Buffer.concat([head, this.#label])
    return Buffer.concat([head, seal(frame, key, { bound })])
  }
}

function open(sealed: Buffer, ring: Keyring, bound: Buffer): Buffer | undefined {
  const plain = unseal(sealed, ring.keys, bound)
  if (plain) ring.prove()
  return plain
}
