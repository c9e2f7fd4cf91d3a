/**
 * Makes the stamps for the writes that one agent sends to one datacenter.
 *
 * A write whose outcome is unknown may be stuck at a paused server. That server could deliver it after the
 * caller's next write, which it would undo. So each new stamp *withdraws* those writes: the leader gives each
 * that has not run an empty log entry, whose receipt stops the late copy.
 */
import { hash, randomUUID } from 'node:crypto'
import { pathInNamespace } from '../../domain/namespace.ts'
import { stampKeyBytes } from '../../domain/stamp-key.ts'
import type { ApiRequest } from '../../ports/request.ts'
import { withdrawnMax, type Commit, type Stamp } from '../../ports/stamp.ts'

/** A receipt answers only the same endpoint and token, and the log does not reveal the ID that obtains it. */
export const receiptKeyOf = ({ method, namespace, path, headers }: ApiRequest, { id }: Stamp): string =>
  hash(
    'sha256',
    `${id} ${method} ${pathInNamespace(namespace, path)} ${headers['x-consul-token']}`,
    'binary',
  ).slice(0, stampKeyBytes)

/** Stands in before any server has reported a position. Every leader refuses it, and reports one. */
const nowhere: Commit = { cluster: '', position: 0 }

/** Whether a write with this stamp can take effect at all. */
export const isValid = (stamp: Stamp | undefined): stamp is Stamp => Boolean(stamp?.cluster)

export class Stamps {
  /** The latest log position that a server has reported. */
  readonly commit: () => Commit | undefined
  /** The keys of the writes in doubt, oldest first. Stamps share the array, so it is replaced, never changed. */
  #inDoubt: string[] = []

  constructor(commit: () => Commit | undefined) {
    this.commit = commit
  }

  get hasWriteInDoubt(): boolean {
    return this.#inDoubt.length > 0
  }

  make({ cluster, position }: Commit = this.commit() ?? nowhere): Stamp {
    return { id: randomUUID(), cluster, position, isRetry: false, withdrawn: this.#inDoubt }
  }

  noteInDoubt(request: ApiRequest, stamp: Stamp): void {
    this.#inDoubt = [...this.#inDoubt, receiptKeyOf(request, stamp)].slice(-withdrawnMax)
  }

  /** The write with this stamp is in the log, after the entries of all that it has withdrawn. */
  noteReceipt({ withdrawn }: Stamp): void {
    if (withdrawn.length === 0 || !this.hasWriteInDoubt) return
    const settled = new Set(withdrawn)
    this.#inDoubt = this.#inDoubt.filter((key) => !settled.has(key))
  }
}
