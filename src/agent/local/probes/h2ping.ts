import type { CheckAction } from '../../../ports/local-services.ts'
import { http2Probe } from './http2.ts'
import type { Probe } from './probe.ts'

/** Passing if the server responds to an HTTP/2 PING frame. */
export function h2pingProbe({ address, tls, guard }: Extract<CheckAction, { kind: 'h2ping' }>): Probe {
  return http2Probe({
    address,
    tls,
    guard,
    talk(session, conclude) {
      // An unanswered ping ends with the session, which reports the reason.
      session.ping((error) => {
        if (!error) conclude({ status: 'passing', output: 'HTTP2 ping was successful' })
      })
    },
    failed: (reason, connected) =>
      `${connected ? 'HTTP2 ping failed' : `Failed to dial to ${address}`}: ${reason}`,
  })
}
