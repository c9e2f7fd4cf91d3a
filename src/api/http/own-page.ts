/** The web UI of an agent that runs from the sources. Builds replace this module with one that contains its files. */
import { join } from 'node:path'
import { promisify } from 'node:util'
import { childProcess } from '../../system/child-process.ts'

const bundler = join(import.meta.dirname, '../../../scripts/package/ui.ts')

/** Returns the files by name. The bundler runs in a child process, so that the agent does not keep its memory. */
export async function readOwnPage(): Promise<ReadonlyMap<string, Buffer>> {
  const { stdout } = await promisify(childProcess().execFile)(process.execPath, [bundler], {
    maxBuffer: 64 * 1024 * 1024,
    timeout: 120_000,
    env: { ...process.env, NODE_OPTIONS: '' },
  })
  return new Map((JSON.parse(stdout) as [string, string][]).map(([name, text]) => [name, Buffer.from(text)]))
}
