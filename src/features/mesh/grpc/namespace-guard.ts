/** Keeps the gRPC programs of other namespaces from calling `default`, the only one that xDS serves. */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { ownText } from '../../../base/own-text.ts'
import { defaultNamespace, type PortRule } from '../../../domain/namespace.ts'
import type { Stop } from '../../../base/stop.ts'

/** What an application's bootstrap file says about it. */
export interface BootstrapClaims {
  /** The service whose certificate the application holds. Undefined outside the mesh. */
  readonly service: string | undefined
  /** From `grpc-bootstrap -namespace`. */
  readonly namespace: string | undefined
}

/**
 * Undefined if a channel may use `default`. `rule` is that of the agent's ordinary ports.
 *
 * A bootstrap file in an image names only the local agent. On a host of dev, such a program would find dev's
 * instances by HTTP and DNS, but send its gRPC calls to production. A service identity is no such accident,
 * because the mesh exists only in `default`.
 */
export function whyNotDefault(
  { service, namespace }: BootstrapClaims,
  rule: PortRule,
): { readonly reason: string; readonly isTrial: boolean } | undefined {
  if (service || namespace === defaultNamespace) return undefined
  const remedy = "or write the bootstrap file with 'proconsul connect grpc-bootstrap -namespace=default'"
  if (rule.namespace !== defaultNamespace) {
    const reason = `xDS serves only the namespace default, but the agent's default_namespace is ${rule.namespace}; use DNS to call ${rule.namespace}, ${remedy}`
    // This is refused without the guard too, so starting a trial must not let it through.
    return { reason, isTrial: false }
  }
  if (rule.kind !== 'naming') return undefined
  const reason = `xDS serves only the namespace default, which strict_namespaces requires you to name; use DNS to call another, ${remedy}`
  return { reason, isTrial: rule.isTrial }
}

/** A program that exits at its first failed call would be gone before anybody saw the condition. */
export const rememberedMs = 5 * 60_000

/** Reports the latest channel that was refused. */
export class RefusedChannels {
  readonly #clock: Pick<Clock, 'nowMs'>
  #openCount = 0
  #closedAtMs = -Infinity
  #message = ''

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** Call the result once, when the channel closes. */
  add(name: string, reason: string): Stop {
    this.#openCount += 1
    this.#message = ownText(`a gRPC channel to ${JSON.stringify(name.slice(0, 256))} was refused: ${reason}`)
    return () => {
      this.#openCount -= 1
      this.#closedAtMs = this.#clock.nowMs()
    }
  }

  conditions(): Condition[] {
    const isCurrent = this.#openCount > 0 || this.#clock.nowMs() - this.#closedAtMs < rememberedMs
    return isCurrent ? [{ code: 'grpc-channel-refused', message: this.#message }] : []
  }
}
