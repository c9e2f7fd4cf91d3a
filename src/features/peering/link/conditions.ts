/** What is wrong with the peerings of one namespace. Only the leader knows. */
import type { Condition } from '../../../domain/condition.ts'
import type { Registry } from '../../../ports/registry.ts'
import { isOrphan } from '../core/status.ts'
import { excerpt } from '../protocol/peer-error.ts'
import { roleOf, type Peering } from '../state/peerings.ts'
import type { Links } from './links.ts'
import type { PeeringStore } from './store.ts'

const itemsShown = 5

function listed(items: readonly string[], separator: string): string {
  const more = items.length > itemsShown ? [`and ${items.length - itemsShown} more`] : []
  return [...items.slice(0, itemsShown), ...more].join(separator)
}

interface DiagnosisParts {
  readonly peerings: Pick<PeeringStore, 'all'>
  readonly links: Pick<Links, 'isLeading' | 'linkOf'>
  readonly registry: Pick<Registry, 'state'>
  readonly isEnabled: boolean
}

export class Diagnosis {
  readonly #parts: DiagnosisParts

  constructor(parts: DiagnosisParts) {
    this.#parts = parts
  }

  /** Why a peering has no stream, with the remedy. Undefined if it has one, or only waits for its first. */
  causeOf(peering: Peering): string | undefined {
    const { links, isEnabled } = this.#parts
    const role = roleOf(peering)
    const link = links.linkOf(peering)
    const { state, name } = peering
    const again = "peer again with a new token, or run 'proconsul peering delete'"
    if (state === 'ACTIVE' || state === 'PENDING') return undefined
    if (isOrphan(peering))
      return `the namespace ${peering.pairedNamespace} was deleted; run 'proconsul peering delete' to make its shared names local again, or create it again and repeat 'proconsul services share'`
    if (state === 'TERMINATED') return `the peer has deleted the peering; ${again}`
    if (role.kind === 'disconnected')
      return `it was restored from a backup, which brings back no secrets; ${again}`
    if (!links.isLeading) return undefined
    if (!isEnabled) return 'peering.enabled is false on the leader; set it to true on all servers'
    if (role.kind === 'dialer') return link?.lastError
    return link?.lastError ?? `${name} has not dialed this leader; 'peering read' there tells why`
  }

  #downMessage(peering: Peering): string {
    const { name, state, downSinceMs } = peering
    if (state === 'TERMINATED') return `the peer ${name} has no imports: ${this.causeOf(peering)}`
    if (state === 'PENDING')
      return `the peer ${name} has not used its new token; run 'peering establish' there`
    const missing = this.#parts.links.linkOf(peering)?.stream?.missing
    if (missing !== undefined)
      return `the peer ${name} is connected, but has not sent ${excerpt(missing, 64)}; check its log`
    if (state === 'ACTIVE')
      return `the peer ${name} is connected, but its stream has not yet delivered changes for a minute`
    const since = new Date(downSinceMs).toISOString().replace(/\.\d+/, '')
    const cause = this.causeOf(peering) ?? 'it is being dialed'
    return `the peer ${name} has had no lasting stream since ${since}, and its imports keep their last health: ${cause}`
  }

  conditions(): readonly Condition[] {
    const { peerings, links, registry } = this.#parts
    if (!links.isLeading) return []
    const { state } = registry
    return peerings.all().flatMap((peering) => {
      const { name: peer, sharedNames, emptyNames } = peering
      const problems = links.linkOf(peering)?.problems ?? []
      const contest = links.linkOf(peering)?.contest
      const hiding = sharedNames.filter((name) => state.instances(name).run().value.length > 0)
      const messages = {
        'peering-down': peering.isDown && this.#downMessage(peering),
        'peering-contested':
          contest &&
          `two clusters dial as the peer ${peer}: ${contest.holder} holds the stream, and ${contest.refused} is refused; stop the one that is a copy, or run 'peering generate-token' here, and 'peering establish' at the real one`,
        'peering-incomplete': problems.length > 0 && `with the peer ${peer}, ${listed(problems, '; ')}`,
        'shared-name-conflict':
          hiding.length > 0 &&
          `the local instances of ${listed(hiding, ', ')} get no traffic, because the name is shared from the peer ${peer}; rename them, or run 'proconsul peering use -remove'`,
        'shared-name-empty':
          emptyNames.length > 0 &&
          `the peer ${peer} provides no usable instance of ${listed(emptyNames, ', ')}; check the service and its export there`,
      } as const
      return (Object.keys(messages) as (keyof typeof messages)[]).flatMap((code) => {
        const message = messages[code]
        return message ? [{ code, peer, message }] : []
      })
    })
  }
}
