/**
 * The newest message of each service on one stream, and the services that may differ from their stored rows. Messages
 * stay after they are stored: a peer never repeats one, and a restore or a full quota may lose the write. Pure.
 */
import { ownBytes } from '../../../base/own-bytes.ts'
import { formatBytes, MiB } from '../../../formats/bytes.ts'
import { foldCase } from '../../../state/topics.ts'
import { hasOnlyProxies } from '../protocol/messages.ts'
import { PeerError } from '../protocol/peer-error.ts'

export const heldBytesMax = 32 * MiB
/** For names and IDs, which the keys of rows and their indexes repeat. */
export const nameLengthMax = 1_024
const listBytesMax = MiB
/** So that empty messages reach the limit too. */
const bytesPerMessage = 512

const noInstances = Buffer.alloc(0)

export class Inbox {
  /** Case-folded, as all names here. */
  readonly due = new Set<string>()
  /** Undefined until the peer has sent its list. Nothing is withdrawn before that. */
  listed: ReadonlySet<string> | undefined
  readonly #messages = new Map<string, Buffer>()
  #heldBytes = 0

  /** The order of a peer's messages varies, so this keeps a service that is not listed yet. Throws a `PeerError`. */
  takeService(given: string, message: Buffer): void {
    if (given.length > nameLengthMax) return
    const name = foldCase(given)
    // Consul invents a sidecar for each pair of a mesh service and a gateway. We import none, but they could fill the limit.
    this.#hold(name, hasOnlyProxies(message) ? noInstances : ownBytes(message))
    if (this.listed?.has(name)) this.due.add(name)
  }

  /** Throws a `PeerError`. */
  takeList(given: readonly string[]): void {
    if (given.reduce((sum, { length }) => sum + length, 0) > listBytesMax)
      throw new PeerError('limit', `the names of the exported services exceed ${formatBytes(listBytesMax)}`)
    const before = this.listed ?? new Set()
    const listed = new Set(given.filter(({ length }) => length <= nameLengthMax).map(foldCase))
    listed.delete('consul')
    for (const name of before.difference(listed)) this.#hold(name, undefined)
    for (const name of before.symmetricDifference(listed)) this.due.add(name)
    // Otherwise a peer that keeps listing new names would grow `due` for as long as no write succeeds.
    if (this.due.size * bytesPerMessage > 2 * heldBytesMax)
      throw new PeerError('limit', 'the exported services change faster than they can be stored')
    this.listed = listed
  }

  /** A listed service without a message, if there is one. */
  firstMissing(): string | undefined {
    return this.listed?.values().find((name) => !this.#messages.has(name))
  }

  /** What the rows of a service should be. Undefined while that is unknown, and they must stay. */
  messageOf(name: string): Buffer | undefined {
    if (!this.listed) return undefined
    return this.listed.has(name) ? this.#messages.get(name) : noInstances
  }

  #hold(name: string, message: Buffer | undefined): void {
    const sizeOf = (held: Buffer | undefined): number =>
      held ? held.length + name.length + bytesPerMessage : 0
    this.#heldBytes += sizeOf(message) - sizeOf(this.#messages.get(name))
    if (this.#heldBytes > heldBytesMax)
      throw new PeerError('limit', `the exported services exceed ${formatBytes(heldBytesMax)}`)
    if (message) this.#messages.set(name, message)
    else this.#messages.delete(name)
  }
}
