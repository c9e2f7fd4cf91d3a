/** The tokens that were sent with registrations of services and checks. The agent uses them to update the catalog. */
import type { CheckData } from '../../state/records.ts'
import type { Definitions } from '../../config/definitions.ts'
import { membersOf, text } from '../../records/decode.ts'

/** For registrations without a token. */
interface Fallback {
  readonly isDefined: (kind: Kind, id: string) => boolean
  /** For services and checks in configuration files. */
  readonly ofFiles: () => string
}

export type Kind = 'service' | 'check'

export class RegistrationTokens {
  readonly #fallback: Fallback
  readonly #secrets: Map<string, string>

  /** `known`: the tokens from before a restart, by `keyOf`. */
  constructor(fallback: Fallback, known: ReadonlyMap<string, string> = new Map()) {
    this.#fallback = fallback
    this.#secrets = new Map(known)
  }

  /** If the secret is empty, the token of the agent is used. */
  set(kind: Kind, id: string, secret: string): void {
    if (secret === '') this.#secrets.delete(keyOf(kind, id))
    else this.#secrets.set(keyOf(kind, id), secret)
  }

  define({ services, checks }: Definitions): void {
    for (const { service, token = '' } of services) this.set('service', service.id, token)
    for (const { id, name, token = '' } of checks) this.set('check', id || name, token)
  }

  /** The secret in the registration, or an empty text. */
  own(kind: Kind, id: string): string {
    return this.#secrets.get(keyOf(kind, id)) ?? ''
  }

  forService(id: string): string {
    return this.own('service', id) || this.#ofFiles('service', id)
  }

  /** Uses the token of the service, unless the check was registered later with its own. */
  forCheck(check: Pick<CheckData, 'id' | 'serviceId'> | undefined): string {
    if (!check) return ''
    const { id, serviceId } = check
    const own = this.own('check', id)
    if (own !== '') return own
    return serviceId === '' ? this.#ofFiles('check', id) : this.forService(serviceId)
  }

  #ofFiles(kind: Kind, id: string): string {
    return this.#fallback.isDefined(kind, id) ? this.#fallback.ofFiles() : ''
  }
}

export const keyOf = (kind: Kind, id: string): string => `${kind} ${id}`

/** Reads a saved registration. Files of Consul have the same field. */
export function noteToken(tokens: Map<string, string>, key: string, json: unknown): void {
  const token = text(membersOf(json)['Token'])
  if (token !== '') tokens.set(key, token)
}
