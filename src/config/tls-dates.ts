/** Determines when certificates expire, and the warnings for operators. */
import { X509Certificate } from 'node:crypto'
import type { TlsSettings } from '../ports/tls.ts'
import { readTlsFiles } from './tls-files.ts'
import { allRules, type TlsConfig, type TlsRules } from './tls.ts'

export interface DatedCertificate {
  readonly file: string
  readonly name: string
  readonly startMs: number
  readonly endMs: number
}

/** Warnings start this many days before a certificate expires. */
const warningDays = [1, 7, 30] as const

export type Stage = 'not yet valid' | 'expired' | (typeof warningDays)[number]

const dayMs = 86_400_000

/** The certificates that this agent presents to others, and the CAs that issued them. The leaf comes first. */
export function datedCertificates(
  { certFile = '', caFile, caPath }: TlsRules,
  { certificate = '', authorities }: TlsSettings,
): DatedCertificate[] {
  const own = [...certificate.matchAll(/-----BEGIN[^]+?(-----END.*|$)/g)]
    .filter(([, end]) => end)
    .map(([pem]) => new X509Certificate(pem))
  const issuers = authorities
    .map((pem) => new X509Certificate(pem))
    // Files may also contain other certificates, such as replaced ones.
    .filter((authority) => own.some((each) => each.checkIssued(authority)))
  const authorityFile = caFile ?? caPath ?? ''
  return [...own.map((each) => dated(each, certFile)), ...issuers.map((each) => dated(each, authorityFile))]
}

/** A file often keeps a CA's old certificate beside its renewal. The end of the old one then breaks nothing. */
export function withoutRenewedIssuers(chain: readonly DatedCertificate[]): readonly DatedCertificate[] {
  const issuers = chain.slice(1)
  const isRenewed = ({ name, endMs }: DatedCertificate): boolean =>
    issuers.some((other) => other.name === name && other.endMs > endMs)
  return chain.filter((each, at) => at === 0 || !isRenewed(each))
}

function dated({ subject, validFrom, validTo }: X509Certificate, file: string): DatedCertificate {
  const name = subject?.replaceAll('\n', ', ') || 'without a name'
  return { file, name, startMs: Date.parse(validFrom), endMs: Date.parse(validTo) }
}

/** Undefined if there is no warning. */
export function stageOf({ startMs, endMs }: DatedCertificate, wallNowMs: number): Stage | undefined {
  if (wallNowMs < startMs) return 'not yet valid'
  if (wallNowMs >= endMs) return 'expired'
  return warningDays.find((days) => endMs - wallNowMs <= days * dayMs)
}

/** True in the last thirtieth of its lifetime, at most 30 days, and after its end. Tools that renew certificates act earlier. */
export function isRenewalOverdue({ startMs, endMs }: DatedCertificate, wallNowMs: number): boolean {
  return endMs - wallNowMs <= Math.min((endMs - startMs) / 30, 30 * dayMs)
}

/** A warning with its remedy; undefined if there is none. */
export function dateWarning(certificate: DatedCertificate, wallNowMs: number): string | undefined {
  const { file, name, startMs, endMs } = certificate
  const stage = stageOf(certificate, wallNowMs)
  if (stage === undefined) return undefined
  const subject = `the certificate "${name}" in ${file}`
  if (stage === 'not yet valid') {
    return `${subject} is not valid before ${inWords(startMs)}, so other hosts reject it; check the clock of this host`
  }
  const remedy = "replace the file and run 'proconsul reload'"
  if (stage === 'expired')
    return `${subject} expired on ${inWords(endMs)}, so other hosts reject it; ${remedy}`
  const days = Math.floor((endMs - wallNowMs) / dayMs)
  const left = days === 0 ? 'in less than a day' : days === 1 ? 'in 1 day' : `in ${days} days`
  return `${subject} expires ${left}, on ${inWords(endMs)}; ${remedy}`
}

const inWords = (ms: number): string => new Date(ms).toISOString().replace('T', ' ').replace('.000Z', ' UTC')

/** For `validate`: reports files that cannot be used, and certificates that expire soon. */
export function tlsWarnings(config: TlsConfig, wallNowMs: number): string[] {
  const found = allRules(config).flatMap((rules) => {
    const { settings, problems } = readTlsFiles(rules)
    const dated = settings ? datedCertificates(rules, settings) : []
    return [...problems, ...dated.flatMap((each) => dateWarning(each, wallNowMs) ?? [])]
  })
  return [...new Set(found)]
}
