/** Serves Consul agents, and decides which of them can connect. */
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import {
  answerWith,
  CertificatePort,
  ConsulPort,
  type Authenticity,
  type Methods,
} from '../consul-rpc/index.ts'
import type { Pools } from '../agent/membership/pools.ts'
import type { PoolMember } from '../gossip/index.ts'
import type { Registry } from '../ports/registry.ts'
import type { ApiHandler } from '../ports/request.ts'
import type { OtherProtocol } from '../rpc/agent-port.ts'
import type { Credentials } from '../rpc/credentials.ts'
import type { AgentConfig } from '../config/config.ts'
import type { Limits } from '../config/limits.ts'
import { consulIssuer, type CertificateApi } from './consul-certificates.ts'

/** After a restart, agents connect before gossip has found them again. */
const timeoutMs = 5_000

interface ConsulAgentsParts {
  readonly methods: Methods
  readonly certificates: CertificateApi
  /** Resolves when the gossip pools are open. */
  readonly pools: Promise<Pools>
  readonly config: AgentConfig
  readonly limits: () => Limits
  readonly credentials: Credentials
  readonly registry: Registry
  readonly clock: Clock
  readonly log: Logger
}

export class ConsulAgents {
  readonly port: ConsulPort
  /** Also accepts agents that request a certificate, if this server issues them. */
  readonly entrance: OtherProtocol
  readonly #parts: ConsulAgentsParts

  constructor(handler: ApiHandler, parts: ConsulAgentsParts) {
    this.#parts = parts
    const handshakeMs = parts.config.limits.rpcHandshakeMs
    const refusal = (host: string, caller: Authenticity): Promise<string | undefined> =>
      this.#refusal(host, caller)
    const { methods, credentials, log } = parts
    const rule = (caller: Authenticity): string | undefined => this.#rule(caller)
    const issuer = consulIssuer(parts, parts.config)
    this.port = new ConsulPort({ methods, handler, credentials, log, handshakeMs, refusal, rule, issuer })
    const isRefused = (): string | undefined => (parts.limits().consulAgents ? undefined : notAccepted)
    this.entrance = issuer
      ? new CertificatePort(this.port, {
          issuer,
          answer: answerWith(methods, handler, log),
          credentials,
          log,
          handshakeMs,
          refusal: isRefused,
        })
      : this.port
  }

  #rule(caller: Authenticity): string | undefined {
    const { limits, credentials } = this.#parts
    if (!limits().consulAgents) return notAccepted
    return caller === 'unknown' && credentials.settings?.verifyIncoming ? noCertificate : undefined
  }

  async #refusal(remoteAddress: string, caller: Authenticity): Promise<string | undefined> {
    const reason = this.#rule(caller)
    if (reason !== undefined) return reason
    if (caller === 'unknown' && !(await this.#isMember(remoteAddress.replace(/^::ffff:/, ''))))
      return notMember
    // Many of their reads accept stale data. A server that was just started or restored would have no data yet.
    await this.#parts.registry.readBarrier('default')?.catch(() => {})
    return undefined
  }

  /** Resolves as soon as gossip knows a live member with this address. */
  async #isMember(host: string): Promise<boolean> {
    const { lan: pool } = await this.#parts.pools
    const isThere = (member: PoolMember): boolean => member.host === host && member.status === 'alive'
    if (pool.members().some(isThere)) return true
    return new Promise((resolve) => {
      const end = (found: boolean): void => {
        giveUp()
        forget()
        resolve(found)
      }
      const giveUp = this.#parts.clock.after(timeoutMs, () => end(false))
      const forget = pool.onEvent(({ member }) => {
        if (isThere(member)) end(true)
      })
    })
  }
}

const notAccepted = 'it is a Consul agent; to accept these, set accept_consul_agents = true'
const noCertificate = 'it is a Consul agent without a certificate, and verify_incoming is set here'
const notMember =
  'it is a Consul agent without a certificate, and gossip knows no live member with its address'
