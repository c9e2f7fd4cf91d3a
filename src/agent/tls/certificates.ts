/** The certificates in use. A reload of the configuration replaces them. */
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Metrics } from '../../domain/metrics.ts'
import type { TlsSettings, TlsSource } from '../../ports/tls.ts'
import {
  datedCertificates,
  dateWarning,
  isRenewalOverdue,
  stageOf,
  withoutRenewedIssuers,
  type DatedCertificate,
} from '../../config/tls-dates.ts'
import { readTlsFiles, type TlsFiles } from '../../config/tls-files.ts'
import { trustWarnings } from '../../config/tls-trust.ts'
import type { GrpcTls, TlsConfig, TlsRules } from '../../config/tls.ts'

interface CertificateParts {
  readonly clock: Clock
  readonly wallNowMs: () => number
  readonly log: Logger
  readonly metrics: Metrics
}

interface Section extends TlsFiles {
  readonly dated: readonly DatedCertificate[]
  /** When a certificate that was rejected as too new becomes valid. */
  readonly validAtMs?: number
  /** Why the gRPC port was not opened at the start. */
  readonly closedBecause?: string
}

/** Frequent enough to warn one day before a certificate expires. */
const lookEveryMs = 3_600_000

export class Certificates {
  readonly #parts: CertificateParts
  readonly #internalRpc = new Source()
  readonly #https = new Source()
  readonly #grpc = new Source()
  /** What the gRPC port uses. Undefined until the files were first read. */
  #grpcSection: Section | undefined
  #dated: readonly DatedCertificate[] = []
  #chains: readonly DatedCertificate[] = []
  /** The last warning about each file, to log each only once. */
  #warned = new Map<string, string>()
  #config: TlsConfig
  #cancelLook = (): void => {}
  #cancelRetry = (): void => {}

  /** Throws `agent.cannot-start` with a message for each unusable file. */
  constructor(config: TlsConfig, parts: CertificateParts) {
    this.#parts = parts
    this.#config = config
    this.read(config)()
    parts.metrics.gauge('agent.tls.cert.expiry', () => {
      const { expiresMs } = this
      return expiresMs === undefined ? undefined : Math.round((expiresMs - parts.wallNowMs()) / 1_000)
    })
  }

  /** For connections between agents. */
  get internalRpc(): TlsSource {
    return this.#internalRpc
  }

  get https(): TlsSource {
    return this.#https
  }

  /** Has no settings if the port must stay closed. */
  get grpc(): TlsSource {
    return this.#grpc
  }

  /** For HTTP and gRPC checks; undefined if the configuration does not let them use certificates of the agent. */
  readonly forChecks = (): TlsSettings | undefined =>
    this.#config.forChecks ? this.#internalRpc.current : undefined

  /** When the first certificate expires; undefined if there are none. */
  get expiresMs(): number | undefined {
    return this.#dated.length === 0 ? undefined : Math.min(...this.#dated.map(({ endMs }) => endMs))
  }

  /** Messages about certificates that expire soon. */
  get warnings(): readonly string[] {
    const now = this.#parts.wallNowMs()
    return this.#dated.flatMap((each) => dateWarning(each, now) ?? [])
  }

  conditions(): readonly Condition[] {
    const nowMs = this.#parts.wallNowMs()
    const overdue = this.#chains.filter((each) => isRenewalOverdue(each, nowMs))
    const warnings = new Set(overdue.map((each) => dateWarning(each, nowMs)))
    const conditions: Condition[] = []
    if (warnings.size > 0)
      conditions.push({ code: 'certificate-expiring', message: [...warnings].join('; ') })
    const reason = this.#grpcSection?.closedBecause
    if (reason !== undefined) {
      const message = `ports.grpc_tls stays closed until this agent restarts with usable files: ${reason}`
      conditions.push({ code: 'certificate-missing', message })
    }
    return conditions
  }

  /**
   * Reads all files again and returns a function that applies them. If a file is unusable, throws `agent.cannot-start`
   * and changes nothing.
   */
  read(config: TlsConfig): () => void {
    const { internalRpc, https, autoEncrypt } = config
    const found = [
      this.#readSection(internalRpc, this.#internalRpc.current),
      this.#readSection(https, this.#https.current, { isIssued: autoEncrypt.forHttps }),
      this.#readGrpc(config.grpc),
    ] as const
    this.#retryAt(found.flatMap(({ validAtMs }) => validAtMs ?? []))
    const problems = new Set(found.flatMap((each) => each.problems))
    if (problems.size > 0) throw failure('agent.cannot-start', { reason: [...problems].join('\n') })
    return () => {
      const dated = new Map(found.flatMap((each) => each.dated).map((each) => [keyOf(each), each]))
      const before = new Set(this.#dated.map(keyOf))
      if (before.size > 0) for (const [key, each] of dated) if (!before.has(key)) this.#logNew(each)
      this.#dated = [...dated.values()]
      this.#chains = found.flatMap((section) => withoutRenewedIssuers(section.dated))
      this.#config = config
      if (this.#internalRpc.set(found[0].settings)) void this.#checkTrust()
      this.#https.set(found[1].settings)
      this.#grpcSection = found[2]
      this.#grpc.set(found[2].settings)
      this.#look()
    }
  }

  stop(): void {
    this.#cancelLook()
    this.#cancelRetry()
  }

  async #checkTrust(): Promise<void> {
    for (const warning of await trustWarnings(this.#config, this.#internalRpc.current))
      this.#parts.log.warn(warning)
  }

  /** Tools that renew certificates trigger only one reload, and their CA's clock may be ahead of ours. */
  #retryAt(timesMs: readonly number[]): void {
    const { clock, wallNowMs, log } = this.#parts
    this.#cancelRetry()
    if (timesMs.length === 0) return
    this.#cancelRetry = clock.after(Math.min(Math.max(...timesMs) - wallNowMs(), lookEveryMs), () => {
      try {
        this.read(this.#config)()
      } catch (error) {
        log.warn('the new certificate cannot be used yet', { error: (error as Error).message })
      }
    })
  }

  #logNew({ name, file, endMs }: DatedCertificate): void {
    const expires = new Date(endMs).toISOString()
    this.#parts.log.info('a new certificate is in use', { name, file, expires })
  }

  /** Unusable files at the start close only this port, so that the host's services stay registered. */
  #readGrpc(grpc: GrpcTls | undefined): Section {
    const inUse = this.#grpcSection
    const closed = { settings: undefined, problems: [], dated: [] }
    if (!grpc?.rules || (inUse && !inUse.settings)) return inUse ?? closed
    const section = this.#readSection(grpc.rules, inUse?.settings, grpc)
    if (inUse || section.settings) return section
    for (const error of section.problems)
      this.#parts.log.error('cannot use the certificate for ports.grpc_tls', { error })
    return { ...closed, closedBecause: section.problems.join('; ') }
  }

  #readSection(rules: TlsRules, current: TlsSettings | undefined, { isIssued = false } = {}): Section {
    const { settings, problems } = readTlsFiles(rules, { isIssued })
    if (!settings) return { settings, problems, dated: [] }
    const dated = datedCertificates(rules, settings)
    const invalid = this.#firstInvalid(dated)
    const isNew = current && settings.certificate !== current.certificate
    if (!invalid || !isNew || this.#firstInvalid(datedCertificates(rules, current)))
      return { settings, problems, dated }
    const nowMs = this.#parts.wallNowMs()
    const refusal = `${dateWarning(invalid, nowMs)}; the current one stays in use until then`
    return {
      settings,
      problems: [refusal],
      dated,
      ...(nowMs < invalid.startMs && { validAtMs: invalid.startMs }),
    }
  }

  #firstInvalid(certificates: readonly DatedCertificate[]): DatedCertificate | undefined {
    const nowMs = this.#parts.wallNowMs()
    return certificates.find(({ startMs, endMs }) => nowMs < startMs || nowMs >= endMs)
  }

  #look(): void {
    const { clock, wallNowMs, log } = this.#parts
    const warned = new Map<string, string>()
    for (const certificate of this.#dated) {
      const [key, stage] = [keyOf(certificate), stageOf(certificate, wallNowMs())]
      if (stage === undefined) continue
      warned.set(key, String(stage))
      if (this.#warned.get(key) === String(stage)) continue
      const sentence = dateWarning(certificate, wallNowMs()) as string
      if (typeof stage === 'number') log.warn(sentence)
      else log.error(sentence)
    }
    this.#warned = warned
    this.#cancelLook()
    this.#cancelLook = clock.after(lookEveryMs, () => this.#look())
  }
}

const keyOf = ({ file, name, endMs }: DatedCertificate): string => `${file} ${name} ${endMs}`

class Source implements TlsSource {
  readonly #listeners = new Set<() => void>()
  #current: TlsSettings | undefined

  get current(): TlsSettings | undefined {
    return this.#current
  }

  /** Returns whether they differ from the current ones. */
  set(settings: TlsSettings | undefined): boolean {
    if (isDeepStrictEqual(settings, this.#current)) return false
    this.#current = settings
    for (const run of this.#listeners) run()
    return true
  }

  onChange(run: () => void): () => void {
    this.#listeners.add(run)
    return () => this.#listeners.delete(run)
  }
}
