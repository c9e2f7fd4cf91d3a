/** The Docker engine of this machine, with the commands that users type. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { eventually } from '../support/eventually.ts'

const execute = promisify(execFile)

/** Runs a command to its end and returns what it printed; rejects with all it said if it fails. */
export async function output(
  command: readonly string[],
  environment: NodeJS.ProcessEnv = {},
): Promise<string> {
  const [name, ...args] = command as [string, ...string[]]
  const env = { ...process.env, ...environment }
  try {
    return (await execute(name, args, { env, maxBuffer: 2 ** 26 })).stdout
  } catch (error) {
    const { message, stdout } = error as Error & { readonly stdout: string }
    throw new Error(`${message}\n${stdout}`, { cause: error })
  }
}

const succeeds = (...command: readonly string[]): Promise<boolean> =>
  output(command).then(
    () => true,
    () => false,
  )

/** Starts the engine if none runs. The returned function ends what was started. */
export async function startEngine(): Promise<() => Promise<void>> {
  if (await succeeds('docker', 'version')) return async () => {}
  if (!(await succeeds('dockerd', '--version'))) {
    throw new Error(
      'These tests need Docker: no engine answers `docker version`, and there is no dockerd to start.',
    )
  }
  const engine = spawn('dockerd', { stdio: ['ignore', 'ignore', 'pipe'] })
  const ended = once(engine, 'exit')
  const stop = async (): Promise<void> => {
    engine.kill()
    await ended
  }
  let said = ''
  engine.stderr.on('data', (chunk) => (said = `${said}${String(chunk)}`.slice(-4_000)))
  try {
    await eventually(
      'dockerd answers or ends',
      () => engine.exitCode !== null || succeeds('docker', 'version'),
    )
    if (engine.exitCode === null) return stop
    throw new Error(`it ended with code ${engine.exitCode}`)
  } catch (error) {
    await stop()
    throw new Error(`dockerd could not be started: ${(error as Error).message}. Its last words:\n${said}`)
  }
}

/** Compose 2 or newer, as in the manual. Compose 1 describes containers differently, which once hid a fault. */
export async function findCompose(): Promise<readonly string[]> {
  if (await succeeds('docker', 'compose', 'version')) return ['docker', 'compose']
  return [(await output([join(import.meta.dirname, '../../scripts/get-compose.sh')])).trim()]
}
