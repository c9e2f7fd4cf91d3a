/** Creates the single executable for this machine: `node scripts/executable.ts FILE`. */
import { mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import './build.ts'
import { makeExecutable } from './package/executable.ts'
import { ownPlatform } from './package/platforms.ts'
import { ownRuntime } from './package/runtime.ts'

const [file] = process.argv.slice(2)
if (file === undefined || !ownPlatform?.name.startsWith('linux'))
  throw new Error('usage: scripts/executable.ts FILE, on Linux for x64 or arm64')
mkdirSync(dirname(resolve(file)), { recursive: true })
await makeExecutable(ownRuntime(), resolve(file))
