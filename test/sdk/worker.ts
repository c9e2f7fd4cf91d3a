/** A worker of `node:cluster` or PM2 that serves `$SERVICE` at `$HOST:8080`. */
import { startAndRegister } from '../../sdk/src/http/index.ts'

const { SERVICE: name = '', HOST: host, PASSIVE: passive } = process.env

/** Like the package `signal-exit`, it acts only as the last listener. */
function exitIfAlone(): void {
  if (process.listenerCount('SIGTERM') === 1) process.off('SIGTERM', exitIfAlone).kill(process.pid, 'SIGTERM')
}

async function main(): Promise<void> {
  await startAndRegister((_, response) => void response.end(String(process.pid)), { name, host, port: 8080 })
  if (passive) {
    Reflect.set(globalThis, Symbol.for('signal-exit emitter'), { count: 1 })
    if (passive === 'first') process.prependListener('SIGTERM', exitIfAlone)
    else process.on('SIGTERM', exitIfAlone)
  }
  process.send?.('ready')
}

void main()
