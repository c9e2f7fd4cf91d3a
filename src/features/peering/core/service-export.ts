/** What one stream has sent of one service, what the peer has answered, and so what it must get next. Pure. */
import { counted } from '../../../base/counted.ts'
import type { Steps } from '../../../base/steps.ts'
import { formatBytes } from '../../../formats/bytes.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { messageBytesMax } from '../protocol/channel.ts'
import { excerpt } from '../protocol/peer-error.ts'
import { exportMessage, isExported, isSameMessage, type ExportMessage } from './export-message.ts'
import { respelled } from './respelling.ts'
import { storable } from './storable.ts'

/** Leaves room for the name and the type. */
const contentBytesMax = messageBytesMax - 8_192
const reasonLengthMax = 200

export class ServiceExport {
  /** In the spelling of its first export on this stream. */
  readonly name: string
  #spellings: ReadonlySet<string> = new Set()
  #instances: readonly ServiceInstance[] = []
  #sent: ExportMessage | undefined
  /** Why the next message leaves even if nothing has changed. */
  #repeatFor: 'respelling' | 'rejection' | undefined
  /** The last message has repeated a rejected one, so a further rejection would only start a loop. */
  #isRetry = false
  /** The peer has rejected a message, and gets only what Consul can store from then on. */
  #isReduced = false
  #omission: string | undefined
  #rejection: string | undefined

  constructor(name: string) {
    this.name = name
  }

  /** How the instances that the peer has spell the name. */
  get spellings(): ReadonlySet<string> {
    return this.#spellings
  }

  get needsRepeat(): boolean {
    return this.#repeatFor !== undefined
  }

  get problem(): string | undefined {
    const omitted = this.#sent?.omitted ?? 0
    if (this.#rejection !== undefined) return `the peer rejects it: ${this.#rejection}`
    if (omitted > 0)
      return `${counted(omitted, 'instance')} left out, because a message has at most ${formatBytes(messageBytesMax)}`
    return (
      this.#omission &&
      `the peer has rejected it, and gets it without what Consul refuses, such as ${this.#omission}`
    )
  }

  /** Before the first message, the peer probably has the present instances from an earlier stream. */
  assumeStored(instances: readonly ServiceInstance[]): void {
    this.#spellings = spellingsOf(instances.filter(isExported))
  }

  /** The content of the next message, which the caller must send. Undefined if the peer has it already. */
  *next(all: readonly ServiceInstance[], datacenter: string): Steps<Buffer | undefined> {
    const present = all.filter(isExported)
    const marked = yield* respelled(this.#instances, present)
    const whole = { instances: marked ?? present, omission: undefined }
    const isReduced = this.#isReduced
    const { instances, omission } = isReduced ? yield* storable(whole.instances) : whole
    const message = yield* exportMessage(instances, { datacenter, bytesMax: contentBytesMax })
    yield
    this.#instances = present
    this.#omission = omission
    const isSame = this.#sent !== undefined && isSameMessage(this.#sent, message)
    if (isSame && !this.needsRepeat) return undefined
    this.#spellings = spellingsOf(present)
    this.#sent = message
    this.#isRetry = isReduced && this.#repeatFor === 'rejection'
    this.#repeatFor = marked && 'respelling'
    this.#rejection = undefined
    return Buffer.concat(message.parts)
  }

  /** Consul stops at the first row that it cannot store, before its removals, so it keeps instances that are gone. */
  noteRejection(text: string, { isNewest }: { readonly isNewest: boolean }): void {
    this.#isReduced = true
    if (!isNewest) return
    // Consul's reason comes last, after each step that has failed.
    this.#rejection = (text.length > reasonLengthMax ? '…' : '') + excerpt(text.slice(-reasonLengthMax))
    if (!this.#isRetry) this.#repeatFor = 'rejection'
  }
}

const spellingsOf = (instances: readonly ServiceInstance[]): ReadonlySet<string> =>
  new Set(instances.map(({ service }) => service.name))
