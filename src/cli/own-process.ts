/** Corrects the defaults of Node.js that scripts and init systems do not expect of a command. */
import { fstatSync, writeFileSync } from 'node:fs'
import { isatty } from 'node:tty'
import { defaultHeapOption } from '../system/application-variables.ts'
import { loadExit } from '../system/node-internals/libc.ts'
import { heapOption } from '../system/host-memory.ts'
import { ownProcess, readOfProcess } from '../system/process-table.ts'
import type { CliEnvironment } from './environment.ts'

/** For `pgrep -x` and `start-stop-daemon --name`. Setting `process.title` would hide the arguments. */
export function nameProcess(name: string): void {
  if (process.platform !== 'linux') return
  try {
    // Unlike /proc/self/comm, this is also writable for an executable with capabilities.
    writeFileSync(`/proc/self/task/${process.pid}/comm`, name)
  } catch {
    // A sandbox without a writable /proc.
  }
}

/**
 * Node.js resets an inherited "ignore" of SIGHUP, so this looks for the other effect of nohup: it takes the streams off the terminal.
 * Service managers start a process as a session leader, and use the signal for reloads.
 */
export function mayBeUnderNohup(): boolean {
  // The nohup of macOS leaves the input alone.
  const redirected = process.platform === 'linux' ? [0, 1, 2] : [1, 2]
  return !redirected.some((descriptor) => isatty(descriptor)) && ownProcess()?.leadsSession === false
}

/** Replaces the process if its heap limit was derived from a memory reservation. V8 accepts the limit only at its start. */
export function correctHeapLimit(): void {
  const { execPath, execArgv, argv, env } = process
  if (!execArgv.includes(defaultHeapOption) || heapOption() === defaultHeapOption) return
  const options = execArgv.map((option) => (option === defaultHeapOption ? heapOption() : option))
  process.execve?.(execPath, [execPath, ...options, '--', ...argv.slice(1)], env)
}

/**
 * `process.exit` waits for the thread pool, where a lookup takes 40 s if the name servers are silent. A restart would last so long that the
 * node fails. SIGKILL would be quick too, but a service manager takes it for a crash.
 */
export function skipThreadsAtExit(): void {
  try {
    process.on('exit', loadExit())
  } catch {
    // Where `node:ffi` cannot call `_exit`, the exit waits.
  }
}

/** Node.js ignores a short write to a file, which is how a disk fills up. */
export function completeWriter(
  stream: typeof process.stdout | typeof process.stderr,
): CliEnvironment['print'] {
  if (!isFile(stream.fd)) return (data) => void stream.write(data)
  return (data) => {
    try {
      writeFileSync(stream.fd, data)
    } catch (error) {
      stream.emit('error', error)
    }
  }
}

function isFile(descriptor: number): boolean {
  try {
    return fstatSync(descriptor).isFile()
  } catch {
    return false // Windows may start a process without standard streams.
  }
}

/** Node.js replaces bytes that are not UTF-8. Only Linux shows the original, and the arguments of Windows are text anyway. */
export function binaryArguments(args: readonly string[]): ReadonlyMap<string, Buffer | undefined> {
  const found = new Map<string, Buffer | undefined>()
  for (const [at, text] of args.entries()) {
    if (!text.includes('\uFFFD') || process.platform === 'win32') continue
    const original = readOfProcess('self', 'cmdline')
      .split('\0')
      .at(at - args.length - 1)
    const bytes = Buffer.from(original ?? '', 'latin1')
    if (bytes.toString() !== text) found.set(text, undefined)
    else if (!bytes.equals(Buffer.from(text))) found.set(text, bytes)
  }
  return found
}
