/** Loaded in front of the process that simulates the clients. It swaps the parts of an agent that one process cannot run a thousand times. */
import { registerHooks } from 'node:module'
import tls from 'node:tls'

// Servers choose this group anyway. By default, a client also computes keys for others, which are thrown away.
tls.DEFAULT_ECDH_CURVE = 'X25519MLKEM768'

/** A file of the product, a file that it imports, and what it gets instead. */
const swaps = [
  ['/agent/link/connection.ts', '/outgoing-stream.ts', 'light-stream.ts'],
  ['/agent/membership/pools.ts', '/gossip/index.ts', 'light-pool.ts'],
  ['/boot/client-role.ts', '/forwarder.ts', 'paced-forwarder.ts'],
  ['/boot/basics.ts', '/telemetry/start.ts', 'light-basics.ts'],
  ['/boot/basics.ts', '/host-watch.ts', 'light-basics.ts'],
  ['/boot/basics.ts', '/node-internals/check.ts', 'light-basics.ts'],
  ['/boot/basics.ts', '/api/index.ts', 'light-basics.ts'],
] as const

registerHooks({
  resolve(specifier, context, next) {
    const swap = swaps.find(([from, file]) => context.parentURL?.endsWith(from) && specifier.endsWith(file))
    return next(swap ? new URL(swap[2], import.meta.url).href : specifier, context)
  },
})
