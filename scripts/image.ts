/** For the Dockerfile: `scripts/image.ts ROOT TOOL...` puts the executable, these tools and their notices into a root file system. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, renameSync } from 'node:fs'
import { join, resolve } from 'node:path'
import './build.ts'
import { installedAddon } from './package/addon-names.ts'
import { makeExecutable } from './package/executable.ts'
import { writeNotices } from './package/notices.ts'
import { ownPlatform } from './package/platforms.ts'
import { ownRuntime } from './package/runtime.ts'
import { systemPackages } from './package/system-packages.ts'

const [folder, ...tools] = process.argv.slice(2)
if (folder === undefined || !ownPlatform?.name.startsWith('linux'))
  throw new Error('usage: scripts/image.ts ROOT TOOL..., on Linux for x64 or arm64')
const image = resolve(folder)
const runtime = ownRuntime()

execFileSync(join(import.meta.dirname, 'package/copy-tools.sh'), [image, runtime.program, ...tools], {
  stdio: 'inherit',
})
const parts = [runtime.notice, ...systemPackages(image)]
const { licences } = writeNotices(join(image, 'usr/share/doc/proconsul'), parts)
renameSync(licences, join(licences, '../copyright'))
// The notices of Debian's packages refer to these.
const common = '/usr/share/common-licenses'
cpSync(common, join(image, common), { recursive: true, verbatimSymlinks: true })

mkdirSync(join(image, 'usr/local/bin'), { recursive: true })
await makeExecutable(runtime, join(image, 'usr/local/bin/proconsul'))
cpSync(join(import.meta.dirname, '../dist', ownPlatform.addon), join(image, installedAddon))
