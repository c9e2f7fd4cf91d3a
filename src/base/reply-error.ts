/** A reply with an error status, as an error that has a code. */
import { codeOf } from './error-code.ts'

interface Reply {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
}

/** Consul sends no error codes, nor do transactions or proxy reports. This is the only place that may match error messages. */
const codesByText: readonly (readonly [RegExp, string])[] = [
  [/^Unknown (?:service|check) ID '/, 'catalog.unknown-id'],
  [/^apply failed: Missing node registration/, 'session.no-node'],
  [/^apply failed: Missing check 'serfHealth' registration/, 'session.no-agent'],
  [/ACL not found$/, 'access.unknown-token'],
  [/Permission denied/, 'access.denied'],
  [/No cluster leader/, 'raft.no-leader'],
  [/No path to datacenter$/, 'dc.unknown'],
  [/Remote DC has no server currently reachable$/, 'dc.unreachable'],
  [/^Connect must be enabled/, 'mesh.disabled'],
]

export const codeOfText = (text: string): string | undefined =>
  codesByText.find(([pattern]) => pattern.test(text))?.[1]

export const unknownTokenCodes = ['access.unknown-token', 'access.not-bootstrapped'] as const

export class ReplyError extends Error {
  readonly status: number
  /** Undefined if the reply has neither a code nor a well-known text. */
  readonly code: string | undefined

  constructor(reply: Reply, text = reply.body.toString().trim()) {
    super(text || `status ${reply.status}`)
    const code = codeOf(reply)
    const isSpecific = code !== undefined && code !== 'api.failed'
    this.status = reply.status
    this.code = isSpecific ? code : (codeOfText(text) ?? code)
  }

  /** The token does not exist, or lacks a permission. */
  get isDenial(): boolean {
    return this.status === 403 || this.code === 'access.denied' || this.isUnknownToken
  }

  get isUnknownToken(): boolean {
    return unknownTokenCodes.some((code) => code === this.code)
  }
}

/** Returns the code of an error that a reply has caused. */
export const codeIn = (error: unknown): string | undefined =>
  error instanceof ReplyError ? error.code : undefined

export const isDenial = (error: unknown): boolean => error instanceof ReplyError && error.isDenial
