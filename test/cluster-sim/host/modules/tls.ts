/** A server with a WAN pool creates a TLS server for agents of Consul, even without a certificate. This one takes no connection. */
import { EventEmitter } from 'node:events'
import { notSimulated } from '../kernel/kernel.ts'

export class IdleTlsServer extends EventEmitter {
  constructor() {
    super()
    this.on('connection', () => notSimulated('a TLS handshake'))
  }

  setSecureContext(): void {
    notSimulated('a TLS certificate')
  }
}
