import { type Socket, createSocket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import { lookupOne } from '../../../net/dial/lookup.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { dialErrorText, lookupFor, targetOf } from './dial.ts'
import { failedWith, fixedProbe, type Probe, type ProbeResult } from './probe.ts'

/** Sends an empty datagram. The check passes if there is no response; it fails only if the host reports a closed port. */
export function udpProbe({ address, guard }: Extract<CheckAction, { kind: 'udp' }>): Probe {
  const target = targetOf(address)
  if (typeof target === 'string') return fixedProbe('critical', target.replace('tcp', 'udp'))
  const passing: ProbeResult = { status: 'passing', output: `UDP connect ${address}: Success` }
  return (done) => {
    let socket: Socket | undefined
    let over = false
    const end = (result: ProbeResult): void => {
      if (over) return
      over = true
      socket?.close()
      done(result)
    }
    const fail = (error: Error): void => {
      const reason = dialErrorText(error, target.host).replace('dial tcp', 'dial udp')
      end(failedWith(error, reason.startsWith('dial') ? reason : `read udp ${address}: ${reason}`))
    }
    const send = (host: string): void => {
      if (over) return
      socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4', () => end(passing))
      socket.on('error', fail)
      // A callback of `connect` would also be called after a failure.
      socket.on('connect', () => over || socket?.send(''))
      socket.connect(target.port, host)
    }
    lookupOne(target.host, lookupFor(target.host, guard)).then(send).catch(fail)
    return () => (socket ? end(passing) : fail(new Error(`dial udp: lookup ${target.host}: i/o timeout`)))
  }
}
