import { Cancellation } from '../../../base/cancellation.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { dialErrorText, dialTarget, targetOf } from './dial.ts'
import { failedWith, fixedProbe, type Probe } from './probe.ts'

/** Passing if the port accepts a connection; nothing is sent. */
export function tcpProbe({ address, tls, guard }: Extract<CheckAction, { kind: 'tcp' }>): Probe {
  const target = targetOf(address)
  if (typeof target === 'string') return fixedProbe('critical', target)
  const output = `${tls ? 'TCP+TLS' : 'TCP'} connect ${address}: Success`
  return (done) => {
    const run = new Cancellation()
    dialTarget({ ...target, guard }, tls, run.signal).then(
      (socket) => {
        socket.destroy()
        done({ status: 'passing', output })
      },
      (error: Error) => done(failedWith(error, dialErrorText(error, target.host))),
    )
    return () => run.cancel(new Error(`dial tcp ${address}: i/o timeout`))
  }
}
