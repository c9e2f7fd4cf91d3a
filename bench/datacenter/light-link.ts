/** Loaded in front of the process that simulates the clients. Its links then use `light-stream.ts`. */
import { registerHooks } from 'node:module'
import tls from 'node:tls'

// Servers choose this group anyway. By default, a client also computes keys for others, which are thrown away.
tls.DEFAULT_ECDH_CURVE = 'X25519MLKEM768'

const light = new URL('light-stream.ts', import.meta.url).href

registerHooks({
  resolve(specifier, context, next) {
    const isOfLink = context.parentURL?.endsWith('/link/connection.ts')
    return next(isOfLink && specifier.endsWith('/outgoing-stream.ts') ? light : specifier, context)
  },
})
