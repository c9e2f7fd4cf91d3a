/** The modules that agents get. Each member of a module that is not listed here fails the run when it is used. */
import { createRequire } from 'node:module'
import pLimit from 'p-limit'
import { fs, fsPromises } from '../disk/fs.ts'
import { Level } from '../disk/level.ts'
import { Client } from '../grpc/client.ts'
import { Server } from '../grpc/server.ts'
import { kernel } from '../kernel/kernel.ts'
import { timerPromises, timers } from '../kernel/timers.ts'
import { lookup, lookupAsPromise, startResolver } from '../network/resolver.ts'
import { connect, Socket } from '../network/socket.ts'
import { createSocket } from '../network/udp.ts'
import { createSecureContext } from '../tls/context.ts'
import { Server as TlsServer } from '../tls/server.ts'
import { connect as connectTls, TLSSocket } from '../tls/socket.ts'
import { pureCrypto, simulatedCrypto } from './crypto.ts'
import { subscribe, unsubscribe } from './diagnostics-channel.ts'
import { simulatedInvariant } from './invariant.ts'
import { simulatedOs } from './os.ts'
import { acceptCall, openCall } from './peering-transport.ts'
import { processLocal } from './process-local.ts'
import { processWith } from './process.ts'
import { restrict } from './restrict.ts'
import { simulatedZlib } from './zlib.ts'

const realRequire = createRequire(import.meta.url) as (name: string) => object

/** They use nothing outside the process, except through the globals that `globals.ts` replaces. */
const pureModules = new Set(
  wordsOf(`
    node:buffer node:events node:path node:querystring node:stream node:stream/consumers node:stream/promises node:url node:util
    @peculiar/asn1-schema @peculiar/asn1-x509 fast-xml-parser ipaddr.js jose jsonc-parser msgpackr pino protobufjs re2js sorted-btree
    sorted-btree/extended/diffAgainst.js tar-stream yaml`),
)

/** Garbage collections differ from run to run. */
class IdleObserver {
  observe(): void {}
  disconnect(): void {}
}

const heapStatistics = { used_heap_size: 2 ** 26, heap_size_limit: 2 ** 31, external_memory: 0 }

/** The names of the real members that stay, and the simulated members. */
const restrictedModules: Readonly<Record<string, readonly [pure: string, simulated?: object]>> = {
  'node:crypto': [pureCrypto, simulatedCrypto],
  'node:dgram': ['', { createSocket }],
  'node:diagnostics_channel': ['', { subscribe, unsubscribe }],
  'node:dns': ['ADDRCONFIG', { lookup }],
  'node:dns/promises': ['', { lookup: lookupAsPromise }],
  'node:fs': ['', fs],
  'node:fs/promises': ['', fsPromises],
  'node:http': [
    `Agent IncomingMessage METHODS STATUS_CODES Server ServerResponse createServer request validateHeaderName
    validateHeaderValue`,
  ],
  'node:net': [
    'BlockList Server SocketAddress createServer isIP isIPv4 isIPv6',
    { connect, createConnection: connect, Socket },
  ],
  'node:os': ['EOL constants', simulatedOs],
  'node:perf_hooks': ['constants performance', { PerformanceObserver: IdleObserver }],
  'node:timers': ['', timers],
  'node:timers/promises': ['', timerPromises],
  'node:tls': [
    'DEFAULT_CIPHERS checkServerIdentity',
    { connect: connectTls, createSecureContext, Server: TlsServer, TLSSocket },
  ],
  'node:v8': ['', { getHeapStatistics: () => heapStatistics }],
  'node:zlib': ['constants crc32 crc32c gunzipSync gzipSync', simulatedZlib],
  '@grpc/grpc-js': [
    'ChannelCredentials Metadata ServerCredentials loadPackageDefinition status',
    { Client, Server },
  ],
  '@grpc/proto-loader': ['', { loadSync: loadProtocol }],
}

const loaded = new Map<string, object>([
  ['level', { Level }],
  // The bundle takes the whole result of `require` as the default export.
  ['p-limit', pLimit],
  ['simulated:process-local', { processLocal }],
  ['simulated:resolver-process', { startResolver }],
  ['simulated:invariant', simulatedInvariant],
  ['simulated:node-internals', { checkNodeInternals: () => [] }],
  ['simulated:peering-transport', { acceptCall, openCall }],
  // A new root of the mesh is tried in a TLS handshake.
  ['simulated:self-check', { handshakeWithItself: async () => ({}) }],
])

export const simulatedProcess = processWith(requireShared)
loaded.set('node:process', simulatedProcess)

export function requireShared(name: string): object {
  // As a release of Node.js without it, for which agents have a fallback.
  if (name === 'node:ffi') throw new Error('No such built-in module: node:ffi')
  // Libraries draw random numbers while they are loaded.
  const module = loaded.get(name) ?? kernel().outsideProcess(() => load(name))
  loaded.set(name, module)
  return module
}

/** For a process with its own modules, which need no help to keep their state apart. */
export function requireIsolated(name: string): object {
  return name === 'simulated:process-local'
    ? { processLocal: (create: () => object) => create() }
    : requireShared(name)
}

function load(name: string): object {
  if (pureModules.has(name)) return realRequire(name)
  const [pure, simulated] = restrictedModules[name] ?? ['']
  return restrict(name, realRequire(name), wordsOf(pure), simulated)
}

const protocols = new Map<string, unknown>()

/** Reads the real file, and parses it only once. */
function loadProtocol(path: string, options: object): unknown {
  const { loadSync } = realRequire('@grpc/proto-loader') as { loadSync: typeof loadProtocol }
  const key = `${path} ${JSON.stringify(options)}`
  if (!protocols.has(key)) protocols.set(key, loadSync(path, options))
  return protocols.get(key)
}

function wordsOf(text: string): string[] {
  return text.trim().split(/\s+/)
}
