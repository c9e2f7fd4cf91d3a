/** What a running agent of any release keeps in memory. */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from './eventually.ts'

/** In bytes, after a full garbage collection. */
export interface KeptMemory {
  readonly heap: number
  /** The part of the heap that is compiled code: machine code, bytecode and their metadata. */
  readonly code: number
  /** Outside the heap, and so outside its limit. */
  readonly buffers: number
  readonly resident: number
  /** The size of the blocks that short buffers share. */
  readonly pool: number
}

const probe = `--import=${import.meta.resolve('./memory-probe.mjs')}`

/** The environment that an agent must start with. Releases up to 0.4.0 only know the second variable. */
export const withMemoryProbe: Readonly<Record<string, string>> = {
  PROCONSUL_NODE_OPTIONS: `${process.env['PROCONSUL_NODE_OPTIONS'] ?? ''} ${probe}`,
  NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${probe}`,
}

/** Pauses the agent for two full collections. */
export async function keptMemory(pid: number | undefined): Promise<KeptMemory> {
  if (pid === undefined) throw new Error('the agent does not run')
  const file = join(tmpdir(), `proconsul-memory-${pid}`)
  rmSync(file, { force: true })
  process.kill(pid, 'SIGURG')
  await eventually(`process ${pid}, started \`withMemoryProbe\`, reports its memory`, () => existsSync(file))
  const kept = JSON.parse(readFileSync(file, 'utf8')) as KeptMemory
  rmSync(file)
  return kept
}
