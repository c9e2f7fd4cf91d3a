/** Windows support, based on the tools in System32. Their output is localized, so this file reads only numbers and exit codes. */
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve, win32 } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { forPrograms } from './application-variables.ts'
import { childProcess } from './child-process.ts'
import type { Argv, Environment, Files, Network, Programs, ServiceState, System } from './system.ts'

/** The operating system interface. Tests on other systems mock it. */
export interface Machine {
  readonly environment: Environment
  spawn(command: string, args: readonly string[], options: SpawnOptions): ChildProcess
  /** Runs a program and waits for it to exit. */
  run(argv: Argv): { readonly isSuccess: boolean; readonly output: string }
  onExit(run: () => void): void
}

const runMsMax = 60_000

const thisMachine: Machine = {
  environment: process.env,
  spawn: (command, args, options) => childProcess().spawn(command, args, options),
  run([command, ...args]) {
    const options = { encoding: 'utf8', windowsHide: true, timeout: runMsMax } as const
    const { status, stdout, stderr, error } = childProcess().spawnSync(command, args, options)
    return { isSuccess: status === 0, output: error?.message ?? `${stderr}\n${stdout}`.trim() }
  },
  onExit: (run) => void process.on('exit', run),
}

export function windows(machine: Machine = thisMachine): System {
  return {
    programs: programsOf(machine),
    files: filesOf(machine),
    network: networkOf(machine),
    services: { name: 'sc.exe', query: (service) => [tool(machine, 'sc'), 'query', service], stateIn },
    // Node.js reports Ctrl-Break as SIGBREAK, and the closing of the console as SIGHUP.
    stopSignals: { SIGINT: 'SIGINT', SIGBREAK: 'SIGINT', SIGHUP: 'SIGTERM' },
    unsupported: {
      syslog: 'Windows has no syslog; use log_file',
      unixSockets: 'Unix domain sockets are not available on Windows; use an address such as 127.0.0.1',
      httpThreads: 'HTTP threads are not available on Windows; remove the setting',
      completion: 'Completion exists for bash, zsh and fish, and cannot be installed on Windows',
    },
  }
}

/** Returns the full path, because Windows would search the current directory first. */
function tool({ environment }: Machine, name: string): string {
  return win32.join(environment['SystemRoot'] || 'C:\\Windows', 'System32', `${name}.exe`)
}

/** With these flags, cmd.exe skips the AutoRun commands in the registry, and strips exactly the outer quotes of its command line. */
const shellFlags = ['/d', '/s', '/c']

function programsOf(machine: Machine): Programs {
  /** Only these may be killed, because Windows quickly reuses the PID of an exited process. */
  const running = new Set<ChildProcess>()
  const taskkill = (children: readonly ChildProcess[]): string[] => [
    '/f',
    '/t',
    ...children.flatMap(({ pid }) => ['/pid', String(pid)]),
  ]
  // On exit, Node.js terminates our children, but not their descendants.
  machine.onExit(() => {
    if (running.size > 0) machine.run([tool(machine, 'taskkill'), ...taskkill([...running])])
  })
  const shell = (line: string): Argv => [tool(machine, 'cmd'), ...shellFlags, line]
  return {
    shell,
    scriptName: 'script.cmd',
    browser: (url, { SSH_CONNECTION }) =>
      SSH_CONNECTION ? undefined : [tool(machine, 'rundll32'), 'url.dll,FileProtocolHandler', url],
    spawn(argv, options) {
      const [command, ...args] = /\.(bat|cmd)$/i.test(argv[0]) ? shell(batchLine(argv)) : argv
      const isShell = command === tool(machine, 'cmd') && args.slice(0, -1).join() === shellFlags.join()
      const child = machine.spawn(command, isShell ? [...shellFlags, `"${args.at(-1)}"`] : args, {
        ...options,
        env: forPrograms(options.env ?? machine.environment),
        // A detached program would open a console of its own.
        detached: false,
        windowsHide: !options.stdio?.includes('inherit'),
        // cmd.exe does not understand the escapes of other programs.
        windowsVerbatimArguments: isShell,
      })
      if (child.pid !== undefined) running.add(child)
      return child.once('exit', () => running.delete(child))
    },
    signal(child) {
      if (!running.has(child)) return
      // Detached, so that taskkill finishes even if we exit right after the child.
      const options = { stdio: 'ignore', detached: true, windowsHide: true } as const
      // If taskkill fails, terminate at least the child itself.
      const killAlone = (): void => void child.kill()
      const killer = machine.spawn(tool(machine, 'taskkill'), taskkill([child]), options)
      killer.on('error', killAlone).on('exit', killAlone)
    },
  }
}

/** Only cmd.exe can run a batch file, and no quoting keeps it from interpreting some characters. */
function batchLine([file, ...args]: Argv): string {
  const words = [win32.normalize(file), ...args]
  const unsafe = words.find((word) => /["%\r\n]/.test(word))
  if (unsafe === undefined)
    return words.map((word) => (/^[\w.:\\/-]+$/.test(word) ? word : `"${word}"`)).join(' ')
  throw new Error(
    `${JSON.stringify(unsafe)} cannot be passed to a batch file, because it contains ", % or a line break; put the value into the file`,
  )
}

/** About two and a half seconds in all. */
const retryDelaysMs = [10, 20, 40, 80, 160, 320, 640, 1_280]

function rethrowUnlessOpen(error: unknown): void {
  if (!['EPERM', 'EACCES', 'EBUSY'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
}

async function retryWhileOpen(rename: () => Promise<void>): Promise<void> {
  for (const delayMs of retryDelaysMs) {
    try {
      return await rename()
    } catch (error) {
      rethrowUnlessOpen(error)
      await delay(delayMs)
    }
  }
  return rename()
}

function retryWhileOpenSync(rename: () => void): void {
  for (const delayMs of retryDelaysMs) {
    try {
      return rename()
    } catch (error) {
      rethrowUnlessOpen(error)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs)
    }
  }
  rename()
}

/** The system and the administrators, who can read everything anyway, as root can. */
const privilegedSids = ['S-1-5-18', 'S-1-5-32-544']

function filesOf(machine: Machine): Files {
  let ownSid: string | undefined
  const restrict = (path: string, rights: string): void => {
    ownSid ??= machine
      .run([tool(machine, 'whoami'), '/user'])
      .output.match(/\bS-1(-\d+)+/g)
      ?.at(-1)
    if (ownSid === undefined)
      throw new Error(`cannot keep other users out of ${path}: whoami /user names no user`)
    const grants = [...new Set([ownSid, ...privilegedSids])].map((sid) => `*${sid}:${rights}`)
    const done = machine.run([
      tool(machine, 'icacls'),
      resolve(path),
      '/inheritance:r',
      '/grant:r',
      ...grants,
    ])
    if (done.isSuccess) return
    throw new Error(
      `cannot keep other users out of ${path} (${done.output}); use an NTFS directory over which this user has full control`,
    )
  }
  const restrictFolder = (path: string): void => {
    if (resolve(path) === resolve(path, '..'))
      throw new Error(`cannot keep other users out of the whole drive ${path}; use a directory on it`)
    restrict(path, '(OI)(CI)F')
  }
  return {
    syncsFolders: false,
    retryWhileOpen,
    retryWhileOpenSync,
    restrictFolder,
    // Create the file in a private directory. Anyone who opened it while it was public could keep reading it forever.
    preparePrivateFile(path) {
      const folder = mkdtempSync(`${path}.`)
      try {
        restrictFolder(folder)
        const file = join(folder, 'new')
        writeFileSync(file, '', { flag: 'wx' })
        restrict(file, 'F')
        retryWhileOpenSync(() => renameSync(file, path))
      } finally {
        rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
      }
    },
    configFolder: (environment, home) => environment['APPDATA'] || win32.join(home, 'AppData', 'Roaming'),
  }
}

function networkOf(machine: Machine): Network {
  return {
    // Windows lets one user bind both without an option. With `reuseAddr`, any program could take the port.
    udpSharing: undefined,
    defaultRoute(interfaces) {
      const { output } = machine.run([tool(machine, 'route'), 'print', '-4'])
      // Destination, mask, gateway (an address or some words), address of the interface, and metric.
      const routes = [...output.matchAll(/^ *0\.0\.0\.0 +0\.0\.0\.0 +\S.* ([\d.]{7,}) +(\d+)\s*$/gm)]
      const ip = routes.toSorted((a, b) => Number(a[2]) - Number(b[2]))[0]?.[1]
      return Object.keys(interfaces).find((name) => interfaces[name]?.some(({ address }) => address === ip))
    },
    // Node.js lists only interfaces that are up, and tunnels have no hardware address.
    flagsOf(_, { internal, mac }) {
      if (internal) return ['up', 'loopback', 'multicast']
      return ['up', /^[0:]*$/.test(mac) ? 'point-to-point' : 'broadcast', 'multicast']
    },
  }
}

const serviceStates: Readonly<Record<string, ServiceState>> = {
  1: { status: 'critical', text: 'stopped' },
  2: { status: 'warning', text: 'starting' },
  3: { status: 'warning', text: 'stopping' },
  4: { status: 'passing', text: 'running' },
  5: { status: 'warning', text: 'continuing' },
  6: { status: 'warning', text: 'pausing' },
  7: { status: 'critical', text: 'paused' },
}

const serviceErrors: Readonly<Record<string, string>> = {
  5: "the agent's user is not allowed to query it",
  1060: 'no such service; use the name that Get-Service shows, not the display name',
}

/** Below the name of the service, sc.exe indents its type, its state and four more numbers. */
function stateIn(output: string, exitCode: number | undefined): ServiceState {
  const numbers = [...output.matchAll(/^[ \t]+[^:\n]+: *(?:0x)?([\da-f]+)\b/gm)].map(([, number]) => number)
  // For a name such as `type=`, it lists all services.
  const state = exitCode === 0 && numbers.length <= 6 ? serviceStates[numbers[1] ?? ''] : undefined
  return state ?? { status: 'critical', text: serviceErrors[exitCode ?? ''] ?? output }
}
