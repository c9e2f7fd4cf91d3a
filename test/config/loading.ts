/** Configurations from a command line and from files of one folder. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import type { Host } from '../../src/config/host.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'

export const host: Host = {
  name: 'web-1',
  addresses: [
    { on: 'lo', ip: '127.0.0.1' },
    { on: 'eth0', ip: '10.0.0.4' },
    { on: 'eth0', ip: 'fe80::1' },
    { on: 'eth1', ip: '8.8.4.4' },
  ],
}

/** Gone after the tests of the file that imports this. */
export const folder = mkdtempSync(join(tmpdir(), 'proconsul-config-'))
afterAll(() => rmSync(folder, { recursive: true }))

export function load(line: string, on = host) {
  const argv = line.match(/(?:"[^"]*"|[^\s"])+/g)?.map((word) => word.replaceAll('"', '')) ?? []
  return loadConfig(argv, on, schema)
}

export function write(name: string, content: unknown): string {
  const file = join(folder, name)
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content))
  return file
}

/** Problems without the name of the temporary folder. */
export const problemsOf = (line: string, on = host) =>
  load(line, on).problems.map((text) => text.replaceAll(`${folder}/`, ''))

export const client = '-data-dir=/data'
