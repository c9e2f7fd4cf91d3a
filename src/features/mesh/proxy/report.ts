/** A built-in proxy's report to its agent. The agent holds each request open, so it notices immediately when the proxy exits. */
import { field, record } from '../../../records/record.ts'
import { count, list, text, texts, type TypeOf } from '../../../records/types.ts'

export const reportPath = '/v1/internal/connect/proxy-report'

export const proxyReport = record({
  /** A random secret, by which the agent recognizes a process whose token it no longer accepts. */
  instance: field('Instance', text),
  proxyId: field('ProxyID', text),
  service: field('Service', text),
  version: field('Version', text),
  /** When the proxy's certificate expires. */
  validUntilMs: field('ValidUntilMs', count),
  /** Why the agent rejects the proxy's token, or empty. */
  refusal: field('Refusal', text),
  missing: field('Missing', texts),
  heldBack: field(
    'HeldBack',
    list(record({ service: field('Service', text), reason: field('Reason', text) })),
  ),
})

export type ProxyReport = TypeOf<typeof proxyReport>

/** The size limits for each list in a report, and for each string in it. */
export const reportLimits = { itemsMax: 8, textLengthMax: 512 } as const
