/** The tokens that were sent with registrations of services and checks. The agent uses them to update the catalog. */
import type { CheckData } from '../../state/records.ts'
import type { Definitions } from '../../config/definitions.ts'
import { membersOf, text } from '../../records/decode.ts'
import { sidecarSuffix } from '../../records/proxy.ts'
import { Listeners } from '../../base/listeners.ts'

export type Kind = 'service' | 'check'

export interface SavedToken {
  readonly secret: string
  /** The registration used the agent's default token, so it follows changes to that token. */
  readonly isDefault: boolean
}

interface TokenParts {
  readonly isDefined: (kind: Kind, id: string) => boolean
  /** The agent's current token for this purpose. Empty if it has none. */
  readonly agentToken: (purpose: 'default' | 'config_file_service_registration') => string
}

type Check = Pick<CheckData, 'id' | 'serviceId'>

export class RegistrationTokens {
  /** Notified when a registration has another token, which must be saved and sent. */
  readonly changes = new Listeners<[kind: Kind, id: string]>()
  /** The token of the last request that started or ended node maintenance. It is an operator's, so it is never saved. */
  ofMaintenance = ''
  readonly #parts: TokenParts
  readonly #saved: Map<string, SavedToken>
  /** The tokens that no longer exist. */
  readonly #unknown = new WeakSet<SavedToken>()

  /** `known`: the tokens from before a restart, by `keyOf`. */
  constructor(parts: TokenParts, known: ReadonlyMap<string, SavedToken> = new Map()) {
    this.#parts = parts
    this.#saved = new Map(known)
  }

  /** If the secret is empty, the agent's token is used. A request without a token arrives with the default token. */
  set(kind: Kind, id: string, secret: string): void {
    const isDefault = secret === this.#parts.agentToken('default') && !this.#parts.isDefined(kind, id)
    if (secret === '') this.#saved.delete(keyOf(kind, id))
    else this.#saved.set(keyOf(kind, id), { secret, isDefault })
  }

  define({ services, checks }: Definitions): void {
    for (const { service, token = '' } of services) this.set('service', service.id, token)
    for (const { id, name, token = '' } of checks) this.set('check', id || name, token)
  }

  /** Call this at the start, and when the default token changes. */
  recognizeDefault(): void {
    const current = this.#parts.agentToken('default')
    for (const [key, token] of this.#saved) {
      const [kind, id] = partsOf(key)
      // Release 0.5.0 and Consul saved the default token like any other.
      const isUnmarked = !token.isDefault && token.secret === current && !this.#parts.isDefined(kind, id)
      const isOutdated = token.isDefault && token.secret !== current && this.#unknown.has(token)
      if (isUnmarked || (isOutdated && current !== '')) this.#replace(kind, id, current)
    }
  }

  /** A read has found that this token does not exist. */
  noteUnknown(secret: string): void {
    for (const token of this.#saved.values()) if (token.secret === secret) this.#unknown.add(token)
    this.recognizeDefault()
  }

  /** A former default token stays in use for as long as it exists, because a narrower token would hide rows without an error. */
  forReading(kind: Kind, id: string, serviceId = ''): string {
    const saved = this.saved(kind, id) ?? this.saved('service', serviceId)
    return saved?.secret ?? (kind === 'service' ? this.forService(id) : this.forCheck({ id, serviceId }))
  }

  /**
   * Called when a heartbeat for this check carries a token that may write it. That token replaces a rejected one, so an
   * application that renews its login need not re-register. `rejected`: what the catalog rejects, by `keyOf`.
   */
  offer({ id, serviceId }: Check, secret: string, rejected: () => ReadonlyMap<string, string>): void {
    const used = this.forCheck({ id, serviceId })
    if (secret === '' || secret === used) return
    const denials = rejected()
    const sharers = serviceId === '' ? [] : [serviceId, serviceId + sidecarSuffix]
    for (const key of [keyOf('check', id), ...sharers.map((each) => keyOf('service', each))]) {
      const [kind, own] = partsOf(key)
      if (
        denials.has(key) &&
        this.#inUse(kind, own) === used &&
        used !== '' &&
        !this.#parts.isDefined(kind, own)
      )
        this.#replace(kind, own, secret)
    }
  }

  /** Returns the token to save in the registration's file. */
  saved(kind: Kind, id: string): SavedToken | undefined {
    return this.#saved.get(keyOf(kind, id))
  }

  forService(id: string): string {
    return this.#inUse('service', id) || this.#ofFiles('service', id)
  }

  /** Uses the token of the service, unless the check was registered later with its own. */
  forCheck(check: Check | undefined): string {
    if (!check) return ''
    const { id, serviceId } = check
    const own = this.#inUse('check', id)
    if (own !== '') return own
    return serviceId === '' ? this.#ofFiles('check', id) : this.forService(serviceId)
  }

  /** The default token that a registration came with. It may still work where the current one does not. */
  formerOf(kind: Kind, id: string): string | undefined {
    const secret = this.saved(kind, id)?.secret
    return secret === this.#inUse(kind, id) ? undefined : secret
  }

  #inUse(kind: Kind, id: string): string {
    const { secret = '', isDefault = false } = this.saved(kind, id) ?? {}
    return (isDefault && this.#parts.agentToken('default')) || secret
  }

  #ofFiles(kind: Kind, id: string): string {
    return this.#parts.isDefined(kind, id) ? this.#parts.agentToken('config_file_service_registration') : ''
  }

  #replace(kind: Kind, id: string, secret: string): void {
    this.set(kind, id, secret)
    this.changes.notify(kind, id)
  }
}

export const keyOf = (kind: Kind, id: string): string => `${kind} ${id}`

function partsOf(key: string): readonly [Kind, string] {
  const at = key.indexOf(' ')
  return [key.slice(0, at) as Kind, key.slice(at + 1)]
}

/** The token fields of a saved registration. */
export const tokenFields = (token: SavedToken | undefined): object =>
  token ? { Token: token.secret, ...(token.isDefault && { IsDefaultToken: true }) } : {}

/** Reads a saved registration. Files of Consul have the same field. */
export function noteToken(tokens: Map<string, SavedToken>, key: string, json: unknown): void {
  const { Token, IsDefaultToken } = membersOf(json)
  const secret = text(Token)
  if (secret !== '') tokens.set(key, { secret, isDefault: IsDefaultToken === true })
}
