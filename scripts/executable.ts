/** Creates the single executable for this machine: `node scripts/executable.ts FILE`. */
import { mkdirSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import './build.ts'
import { makeExecutable } from './package/executable.ts'
import { ownPlatform } from './package/platforms.ts'
import { projectSources } from './package/runtime.ts'
import { Runtimes } from './package/runtimes.ts'

const [file] = process.argv.slice(2)
if (file === undefined || !ownPlatform?.name.startsWith('linux'))
  throw new Error('usage: scripts/executable.ts FILE, on Linux for x64 or arm64')
mkdirSync(dirname(resolve(file)), { recursive: true })
const runtimes = new Runtimes(projectSources())
await makeExecutable(await runtimes.get(ownPlatform), await runtimes.builder(), resolve(file))
