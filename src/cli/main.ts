/** Connects the command line to this process. Started by `bin/proconsul`. */
import { readLater, setAside } from '../system/application-variables.ts'
import { flushLogs, flushLogsSync } from '../system/files/line-writer.ts'
import { readUpTo } from './bounded-input.ts'
import {
  binaryArguments,
  completeWriter,
  correctHeapLimit,
  mayBeUnderNohup,
  nameProcess,
  skipThreadsAtExit,
} from './own-process.ts'
import { isGuard, runGuard } from './program-guard.ts'
import { startProgram } from './program.ts'
import { runCommandLine } from './run.ts'
import { openOutput } from '../log/standard-output.ts'
import type { CliEnvironment } from './environment.ts'
import { system } from '../system/system.ts'
import { signalsOf } from './signals.ts'

nameProcess(process.env.PROCONSUL_INVOKED_AS || 'proconsul')
if (process.argv[2] === 'agent') correctHeapLimit()
setAside(process.env, readLater)
// Node.js has already opened our compile cache, and child processes must not write to it.
delete process.env['NODE_COMPILE_CACHE']
if (isGuard()) process.exit(await runGuard())

/** An agent keeps running when its log fails, and so do the daemons of the mesh. For most commands the output is the purpose. */
const isAgent =
  process.argv[2] === 'agent' ||
  /^connect (?:proxy|grpc-certificates)$/.test(process.argv.slice(2, 4).join(' '))

// Node.js slices short buffers from shared 64 KiB blocks. Each retained buffer pins its whole block, which no limit accounts for.
if (isAgent) Buffer.poolSize = 0

const flushMsMax = 2_000

const outputTo = (
  stream: typeof process.stdout | typeof process.stderr,
  name: string,
): CliEnvironment['print'] => (isAgent ? openOutput(stream, name) : completeWriter(stream))
const print = outputTo(process.stdout, 'the standard output')
const printError = outputTo(process.stderr, 'the standard error')
if (isAgent) process.on('exit', flushLogsSync)

const cli: CliEnvironment = {
  program: process.env.PROCONSUL_INVOKED_AS === 'consul' ? 'consul' : 'proconsul',
  environment: process.env,
  binaryArguments: binaryArguments(process.argv.slice(2)),
  print,
  printError: (line) => printError(`${line}\n`),
  showStatus: process.stderr.isTTY
    ? (line) => printError(`\r${line.slice(0, (process.stderr.columns || 80) - 1)}\u001B[K`)
    : undefined,
  readInput: (bytesMax) => readUpTo(process.stdin, bytesMax),
  readLines: (take) =>
    void import('node:readline').then(({ createInterface }) =>
      createInterface(process.stdin).on('line', take),
    ),
  color: process.stdout.isTTY && !process.env.NO_COLOR,
  async startAgent(config, ...others) {
    const { collectGarbageAfter, collectGarbageWhenTight } = await import('./agent/garbage.ts')
    collectGarbageWhenTight()
    const tuneAfter = config.server
      ? (await import('./agent/heap-growth.ts')).letHeapGrowAfter
      : (await import('./agent/pretenuring.ts')).stopPretenuringAfter
    const start = tuneAfter(import('../boot/start.ts').then((boot) => boot.startAgent(config, ...others)))
    return config.server ? start : collectGarbageAfter(start)
  },
  recovery: {
    read: async (dataDir, datacenter) =>
      (await import('../boot/server-role.ts')).readRemains(dataDir, datacenter),
    write: async (dataDir, servers) =>
      (await import('../boot/server-role.ts')).writePeersFile(dataDir, servers),
  },
  startProgram,
  // An agent survives SIGHUP anyway, and reloads.
  ...signalsOf(process, system, { ignoresHangup: process.argv[2] !== 'agent' && mayBeUnderNohup() }),
}

/** If `lock` exited, its program would continue without the lock. */
const survivesOutput = isAgent || process.argv[2] === 'lock'
/** Their exit code 1 promises that nothing was written, and a rollback may still be due. */
const writesPlan = /^kv (?:sync|revert)$/.test(process.argv.slice(2, 4).join(' '))

process.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
  if (survivesOutput) return
  // `proconsul kv get -recurse | head` closes the pipe early, which is not an error. The command must still finish its
  // writes, and only `monitor` would never end.
  if (code === 'EPIPE') return process.argv[2] === 'monitor' ? process.exit(0) : undefined
  cli.printError(`Error writing the output: ${message}`)
  if (!writesPlan) process.exit(1)
})
process.stderr.on('error', () => {}) // There is no other place to report it.

// Loaded now, because an upgrade may have removed or replaced our files by the time that the agent stops.
const lookups = isAgent ? await import('../net/dial/lookup.ts') : undefined
const exitCode = await runCommandLine(process.argv.slice(2), cli)
if (isAgent) {
  await flushLogs(flushMsMax)
  if (lookups?.isLookingUp()) skipThreadsAtExit()
  process.exit(exitCode)
}
// Written data may still be in transit to a slow pipe, or fail, which changes the exit code; see above.
process.stdout.write('', (error?: NodeJS.ErrnoException | null) => {
  if (!error || error.code === 'EPIPE' || survivesOutput || writesPlan) process.exit(exitCode)
})
