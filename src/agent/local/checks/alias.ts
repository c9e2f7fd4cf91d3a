/** Checks that copy the health of another service, on this node or another. */
import type { Clock } from '../../../base/clock.ts'
import { createFollow, type Follow, type FollowParts } from '../../../follow/follow.ts'
import type { CheckData } from '../../../state/records.ts'
import type { ApiHandler } from '../../../ports/request.ts'
import type { RegistrationTokens } from '../registration-tokens.ts'
import { type Alias, type Report, aliasResult } from './alias-result.ts'
import { followRemoteAlias } from './remote-alias.ts'

export interface AliasParts extends Omit<FollowParts, 'handler'> {
  readonly clock: Clock
  readonly catalog: ApiHandler
  readonly local: {
    services(): { has(id: string): boolean }
    checks(): ReadonlyMap<string, CheckData>
    /** The checks of the service and of the node. */
    affecting(serviceId: string): readonly CheckData[]
    readonly tokens: Pick<RegistrationTokens, 'forReading' | 'noteUnknown'>
  }
  /** Name of this agent's node. */
  readonly nodeName: string
}

/** Updates alias checks whenever the checks they depend on may have changed. */
export class Aliases {
  readonly #parts: AliasParts
  readonly #looks = new Set<() => void>()
  readonly #follow: Follow
  #due = false

  constructor(parts: AliasParts) {
    this.#parts = parts
    this.#follow = createFollow({ ...parts, handler: parts.catalog })
  }

  isLocal({ node }: Alias): boolean {
    return node === '' || node.toLowerCase() === this.#parts.nodeName.toLowerCase()
  }

  /** The returned function stops following. `checkId` is the alias itself, which must not depend on itself. */
  follow(checkId: string, alias: Alias, report: Report): () => void {
    const { local } = this.#parts
    const secret = (): string =>
      local.tokens.forReading('check', checkId, local.checks().get(checkId)?.serviceId)
    const onUnknown = (): void => local.tokens.noteUnknown(secret())
    if (!this.isLocal(alias)) return followRemoteAlias(this.#follow, alias, { secret, onUnknown }, report)
    const look = (): void => {
      // Also ignores aliases of the node itself. They would wait for each other to pass, and they affect the node
      // anyway.
      const others = local
        .affecting(alias.service)
        .filter(({ id, type, serviceId }) => id !== checkId && (type !== 'alias' || serviceId !== ''))
      report(aliasResult(alias, others, alias.service === '' || local.services().has(alias.service)))
    }
    this.#looks.add(look)
    this.changed()
    return () => this.#looks.delete(look)
  }

  /** A service or a check of this agent changed. */
  changed(): void {
    if (this.#due || this.#looks.size === 0) return
    this.#due = true
    this.#parts.clock.soon(() => {
      this.#due = false
      for (const look of this.#looks) look()
    })
  }
}
