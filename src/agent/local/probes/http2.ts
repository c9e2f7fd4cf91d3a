import type { ClientHttp2Session } from 'node:http2'
import { formatAddress } from '../../../base/net/address.ts'
import { http2Over } from '../../../base/tls/http2.ts'
import type { AddressGuard, TlsTerms } from '../../../ports/local-services.ts'
import { dial, dialErrorText, targetOf } from './dial.ts'
import { failedWith, type Probe, type ProbeResult, foregone } from './probe.ts'

export const timedOut = 'i/o timeout'

export interface Conversation {
  readonly address: string
  readonly tls: TlsTerms | undefined
  readonly guard: AddressGuard | undefined
  /** Sends a request over the session, and concludes with a result. */
  talk(session: ClientHttp2Session, conclude: (result: ProbeResult) => void): void
  /** Output of the check after a failure. `connected`: the session was established. */
  failed(reason: string, connected: boolean): string
}

/** A check that uses HTTP/2 over its own connection. */
export function http2Probe({ address, tls, guard, talk, failed }: Conversation): Probe {
  const target = targetOf(address)
  if (typeof target === 'string') return foregone('critical', failed(target, false))
  // The zone of a link-local address only matters on this host, and URLs cannot contain it.
  const place = formatAddress({ ...target, host: target.host.replace(/%.*/, '') })
  const authority = URL.parse(`${tls ? 'https' : 'http'}://${place}`)
  if (!authority) return foregone('critical', failed(`${place} is not a valid address`, false))
  return (done) => {
    let connected = false
    let result: ProbeResult | undefined
    const fail = (error: Error): void => {
      result ??= failedWith(error, failed(dialErrorText(error, target.host), connected))
    }
    // We open the socket ourselves, because a session that is still connecting does not report its end.
    const socket = dial({ ...target, guard, ALPNProtocols: ['h2'] }, tls, () => {
      connected = true
      const session = http2Over(socket, authority)
      session.on('error', fail)
      talk(session, (conclusion) => {
        result ??= conclusion
        session.destroy()
      })
    })
    socket.on('error', fail)
    socket.on('close', () => {
      fail(new Error('the connection was closed'))
      done(result as ProbeResult)
    })
    return () => {
      fail(new Error(timedOut))
      socket.destroy()
    }
  }
}
