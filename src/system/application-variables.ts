/**
 * Proconsul often inherits the environment of a Node.js application, whose variables would also affect our runtime and libraries. These
 * variables are renamed at startup, and restored for child processes.
 */
type Environment = Readonly<Record<string, string | undefined>>

/** Node.js reads these before our code runs, so whatever starts it sets them aside. The files in `bin/` have the same list. */
export const readAtStart: readonly string[] = [
  'NODE_OPTIONS',
  // Anyone who can write to this directory can inject code into the process.
  'NODE_COMPILE_CACHE',
  'NODE_DEBUG',
  'NODE_DEBUG_NATIVE',
  'NODE_ICU_DATA',
  'NODE_PATH',
  'NODE_PENDING_DEPRECATION',
  'NODE_PRESERVE_SYMLINKS',
  'NODE_PRESERVE_SYMLINKS_MAIN',
  'NODE_REDIRECT_WARNINGS',
  'NODE_USE_ENV_PROXY',
  'NODE_V8_COVERAGE',
  'OPENSSL_CONF',
  'UV_THREADPOOL_SIZE',
  'UV_USE_IO_URING',
]

export const readLater: readonly string[] = [
  'NODE_TLS_REJECT_UNAUTHORIZED',
  'GRPC_NODE_DEBUG_SEND_ERROR_DETAILS',
  'GRPC_NODE_TRACE',
  'GRPC_NODE_USE_ALTERNATIVE_RESOLVER',
  'GRPC_NODE_VERBOSITY',
  'GRPC_SSL_CIPHER_SUITES',
  'GRPC_TRACE',
  'GRPC_VERBOSITY',
  // With these, the library `yaml` prints what it parses, such as the credentials in a kubeconfig.
  'LOG_STREAM',
  'LOG_TOKENS',
]

const prefix = 'PROCONSUL_KEPT_'

export function setAside(environment: Record<string, string | undefined>, names: readonly string[]): void {
  for (const name of names.filter((each) => environment[each])) {
    environment[prefix + name] = environment[name]
    delete environment[name]
  }
}

/** Returns the environment for child processes, with the variables that were set aside restored. */
export function forPrograms(environment: Environment): Environment {
  const restored = { ...environment }
  for (const name of Object.keys(environment).filter((each) => each.startsWith(prefix))) {
    restored[name.slice(prefix.length)] = environment[name]
    delete restored[name]
  }
  return restored
}

/** For a child process that is Proconsul too: after `forPrograms`, the variables are still set aside. */
export const forOurselves = (environment: Environment): Environment =>
  Object.fromEntries(
    Object.entries(environment).map(([name, value]) => [
      name.startsWith(prefix) ? prefix + name : name,
      value,
    ]),
  )

export const defaultHeapOption = '--max-old-space-size-percentage=75'

const heapOptionsIn = (options = ''): string[] =>
  options.split(/\s+/).filter((word) => /^--max.(old.space|heap).size.*=/.test(word))

export const hasOwnHeapOption = (environment: Environment): boolean =>
  /(old.space|heap).size/.test(environment['PROCONSUL_NODE_OPTIONS'] ?? '')

/** The heap options are the only part of the original `NODE_OPTIONS` that an agent still honours. */
export const inheritedHeapOptions = (environment: Environment): string[] =>
  hasOwnHeapOption(environment) ? [] : heapOptionsIn(environment[`${prefix}NODE_OPTIONS`])
