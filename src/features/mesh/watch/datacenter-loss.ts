/** When a datacenter counts as lost. Watches, the status of proxies and explanations share this. */

/** It is lost after this time without an answer, and returns after this time with steady answers. */
export const lossMs = 30_000

/** Any server there answers it, also without a leader. */
export const probePath = (datacenter: string): string =>
  `/v1/status/leader?dc=${encodeURIComponent(datacenter.toWellFormed())}`

/** Only a local server gives these errors, so they also prove that it answers. */
export const isSilence = (code: string | undefined): boolean =>
  code === 'dc.unreachable' || code === 'dc.unknown'

const lossPrefix = 'calls prefer a healthy failover to the lost datacenter '

/** Among the problems of a proxy. */
export const lossProblem = (datacenter: string): string => lossPrefix + datacenter
export const isLossProblem = (problem: string): boolean => problem.startsWith(lossPrefix)
