/** Replaces this process with Envoy, so that signals and the exit code are Envoy's, and no Node.js stays in memory. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { accessSync, closeSync, constants, openSync, statSync, unlinkSync, writeSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { formatAddress, type Address } from '../../../../base/address.ts'
import { makeBlocking } from '../../../../system/node-internals/sockets.ts'
import { forPrograms } from '../../../../system/application-variables.ts'
import { envoyVersions } from '../../../../features/mesh/xds/versions.ts'
import { CliError } from '../../../cli-error.ts'
import type { CliEnvironment } from '../../../environment.ts'

export function findEnvoy(name: string, environment: CliEnvironment['environment']): string {
  if (process.platform === 'win32')
    throw new CliError('Envoy cannot be started on this system; print its configuration with -bootstrap')
  const folders = name.includes('/') ? [''] : (environment['PATH'] ?? '').split(delimiter).filter(Boolean)
  const found = folders.map((folder) => resolve(folder, name)).find(isProgram)
  if (found) return found
  throw new CliError(
    `Cannot find the program ${JSON.stringify(name)}: install Envoy, name it with -envoy-binary, or use 'connect proxy', which needs no Envoy`,
  )
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return statSync(file).isFile()
  } catch {
    return false
  }
}

/** Returns a warning unless the version is among those that we have tried. */
export function checkVersion(program: string): string | undefined {
  const { stdout, error } = spawnSync(program, ['--version'], { encoding: 'utf8', timeout: 30_000 })
  if (error) throw new CliError(`Cannot run ${program}: ${error.message}`)
  const version = /\/(\d+\.\d+\.\d+)/.exec(stdout)?.[1]
  if (version === undefined) return `${program} does not report its version; starting it anyway`
  const minor = (text = ''): number => text.split('.', 2).reduce((sum, part) => sum * 1_000 + Number(part), 0)
  const [newest, oldest] = [envoyVersions[0], envoyVersions.at(-1)]
  if (minor(version) >= minor(oldest) && minor(version) <= minor(newest)) return undefined
  return `Envoy ${version} is outside the tested range, ${oldest} to ${newest}; starting it anyway`
}

export async function expectFreeAdminPort(admin: Address, args: readonly string[]): Promise<void> {
  // In a hot restart, the new Envoy takes the port over from the old one.
  if (args.some((word) => word.startsWith('--restart-epoch'))) return
  const probe = createServer().listen(admin)
  await once(probe, 'listening').catch((error: NodeJS.ErrnoException) => {
    throw new CliError(
      `Envoy cannot open its admin port ${formatAddress(admin)} (${error.code}); give each Envoy on a host its own -admin-bind`,
    )
  })
  await once(probe.close(), 'close')
}

/** Envoy's shared memory for hot restarts allows only one Envoy on a host. */
export function envoyArguments(own: readonly string[]): string[] {
  const decides = own.some((word) =>
    /^--(restart-epoch|hot-restart-version|disable-hot-restart)(=|$)/.test(word),
  )
  return ['--config-path', '/dev/fd/0', ...(decides ? [] : ['--disable-hot-restart']), ...own]
}

export async function becomeEnvoy(
  program: string,
  args: readonly string[],
  bootstrap: string,
): Promise<never> {
  for (const stream of [process.stdout, process.stderr]) {
    await new Promise((done) => stream.write('', done))
    // Envoy would otherwise lose log lines.
    makeBlocking(stream)
  }
  setStandardInput(bootstrap)
  if (!process.execve)
    throw new CliError('This Node.js cannot start Envoy; print its configuration with -bootstrap')
  return process.execve(program, [program, ...envoyArguments(args)], forPrograms(process.env))
}

/** The bootstrap contains the token, so its file is unlinked before the content is written. */
function setStandardInput(text: string): void {
  try {
    // Only the standard streams survive, and a new file gets the lowest free descriptor.
    closeSync(0)
    openAsStandardInput(join(tmpdir(), `envoy-${crypto.randomUUID()}`))
    if (writeSync(0, text, 0) !== Buffer.byteLength(text)) throw new Error('it is incomplete')
  } catch (error) {
    throw new CliError(
      `Cannot pass the configuration to Envoy: ${(error as Error).message}; set TMPDIR to a writable directory`,
    )
  }
}

const attempts = { count: 1_000, pauseMs: 5 }

/** Another thread of Node.js may take the free descriptor first, for a file that it reads. */
function openAsStandardInput(file: string): void {
  const never = new Int32Array(new SharedArrayBuffer(4))
  for (let attempt = 0; attempt < attempts.count; attempt++) {
    const descriptor = openSync(file, 'wx+', 0o600)
    unlinkSync(file)
    if (descriptor === 0) return
    closeSync(descriptor)
    Atomics.wait(never, 0, 0, attempts.pauseMs)
  }
  throw new Error('the standard input stays in use')
}
