/** When a datacenter counts as lost. Watches, the status of proxies and explanations share this. */
import { urlOf } from '../../../../sdk/src/transport/request.ts'

/** A datacenter is lost after this time without a response, and is back after responding steadily for this time. */
export const lossMs = 30_000

/** Any server in that datacenter can respond, even without a leader. */
export const probePath = (datacenter: string): string =>
  urlOf('GET /v1/status/leader', { query: { dc: datacenter.toWellFormed() } })

/** Only a local server returns these errors, so they also prove that it is responding. */
export const isSilence = (code: string | undefined): boolean =>
  code === 'dc.unreachable' || code === 'dc.unknown'

const lossPrefix = 'calls prefer a healthy failover to the lost datacenter '

/** The text that is listed among a proxy's problems. */
export const lossProblem = (datacenter: string): string => lossPrefix + datacenter
export const isLossProblem = (problem: string): boolean => problem.startsWith(lossPrefix)
