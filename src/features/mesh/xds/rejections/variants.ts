/**
 * Envoy records the hash of access rules and secrets before applying them. After rejecting one, it later acknowledges the same
 * bytes but keeps its old rules. Where that may have happened, it is sent different bytes with the same meaning. Pure.
 */
import { encodeResource, type EncodedResource } from '../encode.ts'
import type { Protocol, Request, Response, Versioned } from '../protocol.ts'
import type { Resource } from '../../envoy/resource.ts'
import type { SharedEncoder } from '../shared-encoder.ts'
import { survivesLateCertificate } from '../versions.ts'

export class Variants {
  readonly #protocol: Pick<Protocol, 'heldVersionOf' | 'offerAgain' | 'isInDoubt'>
  readonly #encoder: SharedEncoder
  #resources: readonly Resource[] = []
  #hasRejectedRules = false
  /** The secrets with files, and whether each was last sent in its plain form. It alternates with the variant. */
  #wasPlain = new Map<string, boolean>()
  /** The secrets with files whose directory this stream must not watch, and why. */
  readonly #unwatched = new Map<string, 'unlistable' | 'unread'>()

  constructor(protocol: Protocol, encoder: SharedEncoder) {
    this.#protocol = protocol
    this.#encoder = encoder
  }

  update(resources: readonly Resource[]): void {
    this.#resources = resources.filter(({ variant }) => variant)
    const files = this.#resources.filter(({ fallback }) => fallback?.kind === 'reread')
    this.#wasPlain = new Map(files.map(({ name }) => [name, this.#wasPlain.get(name) ?? false]))
    for (const name of this.#unwatched.keys()) if (!this.#wasPlain.has(name)) this.#unwatched.delete(name)
  }

  /** Call after the protocol has received it. Once Envoy has read a certificate, the next resend restores its watch. */
  noteRequest({ type, error }: Request): void {
    this.#hasRejectedRules ||= type === 'extension' && error !== undefined
    for (const [name, reason] of this.#unwatched)
      if (reason === 'unread' && !this.#protocol.isInDoubt('secret', name)) this.#unwatched.delete(name)
  }

  /**
   * Envoy 1.36 watches a certificate's directory before it reads the files, and attaches the callback afterwards.
   * If a file is missing, the watch stays without a callback, and moving the file into place aborts Envoy.
   * The same happens to a CA file that exists but cannot be parsed.
   * Every version also rejects a directory that it may not list. Such a secret is replaced at once by
   * one without that watch, and the periodic resends load its files. All others keep it, for prompt renewals.
   */
  noteRejectedSecrets(
    secrets: readonly Versioned[],
    message: string,
    envoyVersion: string | undefined,
  ): void {
    for (const { name } of secrets) {
      if (!this.#wasPlain.has(name) || this.#unwatched.has(name)) continue
      const isCertificate = this.#resources.some(
        (each) => each.name === name && 'tls_certificate' in each.json,
      )
      const isUnparsable = message.includes('Failed to load')
      const mayAbort = (isCertificate || isUnparsable) && !survivesLateCertificate(envoyVersion)
      const isUnlistable = message.includes('filesystem watch')
      if (!mayAbort && !isUnlistable) continue
      this.#unwatched.set(name, isUnlistable ? 'unlistable' : 'unread')
      this.#protocol.offerAgain('secret', name)
    }
  }

  /** `mark` must differ from the mark of every earlier response to this client. */
  varied(response: Response, mark: string): Response {
    const { type, resources } = response
    if (type !== 'extension' && type !== 'secret') return response
    return { ...response, resources: resources.map((each) => this.#variantOf(each, mark)) }
  }

  #variantOf(encoded: EncodedResource, mark: string): EncodedResource {
    const { type, name, version } = encoded
    const held = this.#protocol.heldVersionOf(type, name)
    const isFromEarlierStream = held !== undefined && !('bytes' in held)
    const wasPlain = this.#wasPlain.get(name)
    if (wasPlain !== undefined) this.#wasPlain.set(name, !wasPlain)
    const needsVariant = wasPlain ?? (isFromEarlierStream || (type === 'extension' && this.#hasRejectedRules))
    const isUnwatched = this.#unwatched.has(name)
    if (!needsVariant && !isUnwatched) return encoded
    const resource = this.#resources.find((each) => each.type === type && each.name === name)
    if (!resource || !this.#encoder.isEncodingOf(resource, encoded)) return encoded
    const form = (isUnwatched && resource.unwatched) || resource
    const json = (needsVariant && form.variant?.(mark)) || form.json
    return { ...encodeResource({ type, name, json }), version }
  }
}
