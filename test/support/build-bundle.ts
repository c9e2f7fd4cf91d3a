/** Builds the bundle that users install, once for each run. Agents start from it in half the time. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { AgentProcess } from './agent-process.ts'
import { claimNet } from './loopback-net.ts'

const root = join(import.meta.dirname, '../..')

/** Bundles the sources in `project` into `folder`, and returns the command. */
export function buildBundle(project: string, folder: string): string {
  const program = join(folder, 'bin/proconsul')
  execFileSync(process.execPath, [join(project, 'scripts/build.ts'), join(folder, 'dist')], {
    stdio: 'inherit',
  })
  cpSync(join(project, 'bin/proconsul'), program)
  cpSync(join(project, 'package.json'), join(folder, 'package.json'))
  return program
}

/** The global setup of vitest, for each project that needs it. Workers inherit the environment. */
export async function setup(): Promise<(() => void) | undefined> {
  if (process.env['PROCONSUL'] !== undefined) return undefined
  const folder = mkdtempSync(join(root, 'node_modules/.proconsul-'))
  const remove = (): void => rmSync(folder, { recursive: true, force: true })
  try {
    const program = buildBundle(root, folder)
    process.env['PROCONSUL'] = program
    process.env['PROCONSUL_COMPILE_CACHE'] = join(folder, 'compile-cache')
    await fillCompileCache(program, join(folder, 'data'))
  } catch (error) {
    remove()
    throw error
  }
  return remove
}

/** Node.js saves compiled code when it exits, and most agents in tests are killed. */
async function fillCompileCache(program: string, dataDir: string): Promise<void> {
  const server = new AgentProcess(`${await claimNet()}.1`, 'first', [
    '-server',
    '-bootstrap',
    `-data-dir=${dataDir}`,
  ])
  server.program = program
  try {
    await server.start()
  } finally {
    await server.kill('SIGTERM')
  }
}
