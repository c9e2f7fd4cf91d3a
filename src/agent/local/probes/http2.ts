import type { ClientHttp2Session } from 'node:http2'
import type { Socket } from 'node:net'
import { formatAddress } from '../../../base/address.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { http2Over } from '../../../net/tls/http2.ts'
import type { AddressGuard, TlsTerms } from '../../../ports/local-services.ts'
import { dialErrorText, dialTarget, targetOf } from './dial.ts'
import { failedWith, type Probe, type ProbeResult, fixedProbe } from './probe.ts'

export const timedOut = 'i/o timeout'

export interface Http2Request {
  readonly address: string
  readonly tls: TlsTerms | undefined
  readonly guard: AddressGuard | undefined
  /** Sends a request over the session, and concludes with a result. */
  talk(session: ClientHttp2Session, conclude: (result: ProbeResult) => void): void
  /** Output of the check after a failure. `connected`: the session was established. */
  failed(reason: string, connected: boolean): string
}

/** A check that uses HTTP/2 over its own connection. */
export function http2Probe({ address, tls, guard, talk, failed }: Http2Request): Probe {
  const target = targetOf(address)
  if (typeof target === 'string') return fixedProbe('critical', failed(target, false))
  // The zone of a link-local address only matters on this host, and URLs cannot contain it.
  const place = formatAddress({ ...target, host: target.host.replace(/%.*/, '') })
  const authority = URL.parse(`${tls ? 'https' : 'http'}://${place}`)
  if (!authority) return fixedProbe('critical', failed(`${place} is not a valid address`, false))
  return (done) => {
    const run = new Cancellation()
    let connection: Socket | undefined
    let result: ProbeResult | undefined
    const fail = (error: Error): ProbeResult =>
      (result ??= failedWith(error, failed(dialErrorText(error, target.host), connection !== undefined)))
    const converse = (socket: Socket): void => {
      connection = socket
        .on('error', fail)
        .on('close', () => done(fail(new Error('the connection was closed'))))
      const session = http2Over(socket, authority)
      session.on('error', fail)
      talk(session, (conclusion) => {
        result ??= conclusion
        session.destroy()
      })
    }
    // We open the socket ourselves, because a session that is still connecting does not report its end.
    const dialing = dialTarget({ ...target, guard, ALPNProtocols: ['h2'] }, tls, run.signal)
    dialing.then(converse, (error: Error) => done(fail(error)))
    return () => {
      fail(new Error(timedOut))
      run.cancel()
      connection?.destroy()
    }
  }
}
