/**
 * Replaces the gossip key through the configuration. `keyring -install` sends the new key through gossip, where an attacker who
 * has the old key can read it.
 */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Secret } from '../../base/secret.ts'
import { stopAll } from '../../base/stop.ts'
import { digestOf, type GossipPool, type Keyring } from '../../gossip/index.ts'
import type { Keyrings } from '../link/credentials.ts'
import type { Pools } from './pools.ts'

/** A tag that only Proconsul has. It identifies the configured key. */
export const keyTag = 'key'

export const keyTagOf = (key: Secret | undefined): Record<string, string> =>
  key ? { [keyTag]: digestOf(key.reveal()) } : {}

/** The tag of an agent that starts. Its keyring on disk takes precedence over `key`, and may lack it. */
export function firstKeyTag(key: Secret | undefined, ring: Keyring | undefined): Record<string, string> {
  const raw = Buffer.from(key?.reveal() ?? '', 'base64')
  return ring?.keys.some((each) => each.export().equals(raw)) ? keyTagOf(key) : {}
}

/**
 * Maximum time to wait for all members, because an attacker may be one of them and never gets the new key. Agents that are
 * configured later lose contact with the others until then.
 */
const waitMsMax = 600_000

interface OwnerParts extends Pick<Parts, 'clock' | 'log'> {
  readonly pools: Pools
  readonly keyrings: Keyrings
}

/** The key in the configuration, which a reload can change. */
export class ConfiguredKey {
  readonly #parts: OwnerParts
  #key: string | undefined
  #stops: (() => void)[] = []

  /** Continues a wait that a restart has interrupted. */
  constructor(key: Secret | undefined, parts: OwnerParts) {
    this.#parts = parts
    this.#key = key?.reveal()
    for (const each of this.#encryptedPools()) {
      if (key && each.ring.withheld().has(key.reveal()))
        this.#stops.push(useWhenKnown(key, each, { isStarting: true }))
    }
  }

  /** Accepts messages with the new key immediately. Rejects with `api.failed`. */
  async change(key: Secret | undefined): Promise<void> {
    if (!key || key.reveal() === this.#key) return
    const { keyrings, log } = this.#parts
    if (!keyrings.lan) return log.warn('encrypt takes effect after a restart: this agent has no keyring yet')
    this.stop()
    for (const each of this.#encryptedPools()) {
      const { pool, ring } = each
      const refusal = await ring.configure(Buffer.from(key.reveal(), 'base64'))
      if (refusal !== undefined)
        throw failure('api.failed', { reason: `encrypt was not changed: ${refusal}` })
      pool.setTags({ ...pool.self().tags, ...keyTagOf(key) })
      this.#stops.push(useWhenKnown(key, each, { isStarting: false }))
    }
    this.#key = key.reveal()
  }

  #encryptedPools(): Parts[] {
    const { pools, keyrings, clock, log } = this.#parts
    return (['lan', 'wan'] as const).flatMap((name) => {
      const pool = pools[name]
      const ring = keyrings[name]
      return pool && ring
        ? [{ pool, ring, clock, log: name === 'wan' ? log.child({ area: 'wan' }) : log }]
        : []
    })
  }

  stop(): void {
    for (const stop of this.#stops.splice(0)) stop()
  }
}

interface Parts {
  readonly pool: GossipPool
  readonly ring: Keyring
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Encrypts with the key as soon as all members have it, because those without it would consider this agent failed. The
 * returned function cancels the wait.
 */
function useWhenKnown(
  key: Secret,
  { pool, ring, clock, log }: Parts,
  { isStarting }: { readonly isStarting: boolean },
): () => void {
  const raw = Buffer.from(key.reveal(), 'base64')
  const isInUse = (): boolean => ring.primary.export().equals(raw)
  // `keyring -use` has already activated the key on all members.
  if (isInUse()) return () => {}
  const digest = digestOf(key.reveal())
  const alive = () => pool.members().filter(({ status }) => status === 'alive')
  const behind = (): string[] => alive().flatMap(({ name, tags }) => (tags[keyTag] === digest ? [] : [name]))
  const fingerprint = ring.withheld().get(key.reveal())
  log.info('the new gossip key is installed, and will be used as soon as all members have it', {
    missing: behind(),
    ...(fingerprint !== undefined && { fingerprint }),
  })
  const use = async (): Promise<void> => {
    stopWaiting()
    const reason = await ring.use(raw)
    if (reason !== undefined) log.error('the new gossip key cannot be used', { reason })
  }
  const look = (): void => {
    if (!pool.whole.isKnown()) return
    // An agent that starts knows no other member yet.
    if (behind().length === 0 && (!isStarting || alive().length > 1)) void use()
  }
  const forgetPool = stopAll([pool.onEvent(look), pool.whole.onKnown(look)])
  const cancelTimer = clock.after(waitMsMax, () => {
    log.warn('these members did not get the new gossip key in time, and will lose contact', {
      members: behind(),
    })
    void use()
  })
  // The operator can end the wait with `keyring -use`.
  const forgetRing = ring.onChange(() => {
    if (!isInUse()) return
    stop()
    log.info('the new gossip key is in use')
  })
  const stopWaiting = (): void => {
    forgetPool()
    cancelTimer()
  }
  const stop = (): void => {
    stopWaiting()
    forgetRing()
  }
  look()
  return stop
}
