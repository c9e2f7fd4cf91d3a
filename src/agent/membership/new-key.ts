/**
 * Replaces the gossip key through the configuration. `keyring -install` sends the new key through gossip, where a thief
 * who has the old key can read it.
 */
import { createHmac } from 'node:crypto'
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Secret } from '../../base/secret.ts'
import type { GossipPool, Keyring } from '../../gossip/index.ts'
import type { Keyrings } from '../link/credentials.ts'
import type { Pools } from './pools.ts'

/**
 * A tag that only Proconsul has. It identifies the configured key: long enough to compare keys, too short to find one.
 */
export const keyTag = 'key'

export function keyTagOf(key: Secret | undefined): Record<string, string> {
  if (!key) return {}
  const digest = createHmac('sha256', Buffer.from(key.reveal(), 'base64'))
    .update('proconsul key tag')
    .digest('hex')
  return { [keyTag]: digest.slice(0, 8) }
}

/** The tag of an agent that starts. Its keyring on disk takes precedence over `key`, and may lack it. */
export function firstKeyTag(key: Secret | undefined, ring: Keyring | undefined): Record<string, string> {
  const raw = Buffer.from(key?.reveal() ?? '', 'base64')
  return ring?.keys.some((each) => each.export().equals(raw)) ? keyTagOf(key) : {}
}

/**
 * Maximum time to wait for all members, because a thief may be one of them and never gets the new key. Agents that are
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

  constructor(key: Secret | undefined, parts: OwnerParts) {
    this.#parts = parts
    this.#key = key?.reveal()
  }

  /** Rejects with `api.failed`. */
  async change(key: Secret | undefined): Promise<void> {
    if (!key || key.reveal() === this.#key) return
    const { pools, keyrings, clock, log } = this.#parts
    if (!keyrings.lan) return log.warn('encrypt takes effect after a restart: this agent has no keyring yet')
    this.stop()
    for (const name of ['lan', 'wan'] as const) {
      const [pool, ring] = [pools[name], keyrings[name]]
      if (pool && ring) this.#stops.push(await introduceKey(key, { pool, ring, clock, log }))
    }
    this.#key = key.reveal()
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
 * Accepts messages with the new key immediately. Encrypts with it as soon as all members have it, because those without
 * it would consider this agent failed. The returned function cancels the wait. Rejects with `api.failed`.
 */
async function introduceKey(key: Secret, { pool, ring, clock, log }: Parts): Promise<() => void> {
  const raw = Buffer.from(key.reveal(), 'base64')
  const refusal = await ring.install(raw)
  if (refusal !== undefined) throw failure('api.failed', { reason: `encrypt was not changed: ${refusal}` })
  const tag = keyTagOf(key)
  pool.setTags({ ...pool.self().tags, ...tag })
  // `keyring -use` was here first, and has told all members.
  if (ring.primary.export().equals(raw)) return () => {}
  const behind = (): string[] =>
    pool
      .members()
      .filter(({ status, tags }) => status === 'alive' && tags[keyTag] !== tag[keyTag])
      .map(({ name }) => name)
  log.info('the new gossip key is installed, and used as soon as all members have it', { missing: behind() })
  const use = (): void => {
    stop()
    void ring.use(raw).then((fault) => {
      if (fault === undefined) log.info('the new gossip key is in use')
      else log.error('the new gossip key cannot be used', { reason: fault })
    })
  }
  const look = (): void => {
    if (behind().length === 0) use()
  }
  const forget = pool.onEvent(look)
  const cancelTimer = clock.after(waitMsMax, () => {
    log.warn('these members did not get the new gossip key in time, and lose contact', { members: behind() })
    use()
  })
  const stop = (): void => {
    forget()
    cancelTimer()
  }
  look()
  return stop
}
