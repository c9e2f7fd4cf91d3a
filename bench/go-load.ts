/** Load from a program in Go, because `wrk` lacks HTTP/2. */
import { execFile, execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Load, SliceRequest } from './load.ts'

let program: string | undefined

function build(): string {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const file = join(folder, 'go-client')
  execFileSync('go', ['build', '-o', file, join(import.meta.dirname, 'go-client/main.go')], {
    stdio: 'inherit',
  })
  return file
}

export async function goLoad({ url, connections, requests }: SliceRequest): Promise<Load> {
  program ??= build()
  const { stdout } = await promisify(execFile)(program, [url, String(connections), String(requests)])
  return JSON.parse(stdout) as Load
}
