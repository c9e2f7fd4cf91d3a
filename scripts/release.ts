/**
 * `npm run release`: creates the downloads in `release/`.
 *
 *     npm run release                                for this machine, with the Node.js that runs the build
 *     npm run release -- darwin_arm64 --node=DIR     with an unpacked official archive of Node.js; both can be repeated
 *     npm run release -- --key=release@example.org   signs the checksums with this key of GnuPG
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { copyFileSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { version } from '../src/base/version.ts'
import { packChart } from './package/chart.ts'
import { makeDebianPackage } from './package/debian.ts'
import { makeExecutable } from './package/executable.ts'
import { copyManual } from './package/manual.ts'
import { writeNotices } from './package/notices.ts'
import { copyProgram, makeNpmPackage, pack } from './package/npm.ts'
import { makeZip } from './package/reproducible.ts'
import { runtimesFor, type Runtime } from './package/runtime.ts'

const root = join(import.meta.dirname, '..')
const output = join(root, 'release')

/** An archive with a single file for the PATH, like Consul's archives. */
async function releaseLinux(runtime: Runtime, folder: string): Promise<void> {
  const executable = join(folder, 'proconsul')
  await makeExecutable(runtime, executable)
  const notices = writeNotices(folder, [runtime.notice])
  copyManual(folder)
  const architecture = runtime.platform.name.replace('linux_', '')
  const debianPackage = join(output, `proconsul_${version}_${architecture}.deb`)
  makeDebianPackage(debianPackage, { version, architecture, executable, ...notices })
}

async function releaseWindows(runtime: Runtime, folder: string): Promise<void> {
  await makeExecutable(runtime, join(folder, 'proconsul.exe'))
  copyManual(folder)
  writeNotices(folder, [runtime.notice])
}

/**
 * An archive with a folder, because macOS only runs signed programs, and changing Node.js would invalidate its
 * signature.
 */
async function releaseMac(runtime: Runtime, folder: string): Promise<void> {
  const inside = join(folder, 'proconsul')
  copyProgram(inside)
  mkdirSync(join(inside, 'libexec'))
  copyFileSync(runtime.program, join(inside, 'libexec/node'))
  writeNotices(inside, [runtime.notice])
}

async function releaseArchive(runtime: Runtime): Promise<void> {
  const { name } = runtime.platform
  const folder = join(output, name)
  mkdirSync(folder)
  const fill = name.startsWith('linux')
    ? releaseLinux
    : name.startsWith('windows')
      ? releaseWindows
      : releaseMac
  await fill(runtime, folder)
  makeZip(join(output, `proconsul_${version}_${name}.zip`), folder)
  rmSync(folder, { recursive: true })
}

/** For every file in `release/`. */
function writeChecksums(key: string | undefined): void {
  const sumOf = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(output, name)))
      .digest('hex')
  const sums = readdirSync(output)
    .toSorted()
    .map((name) => `${sumOf(name)}  ${name}\n`)
  const file = join(output, `proconsul_${version}_SHA256SUMS`)
  writeFileSync(file, sums.join(''))
  if (key === undefined) return
  const order = ['--batch', '--yes', '--local-user', key, '--detach-sign', '--output', `${file}.sig`, file]
  execFileSync('gpg', order, { stdio: 'inherit' })
}

async function release(): Promise<void> {
  const options = { key: { type: 'string' }, node: { type: 'string', multiple: true } } as const
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  // npm runs scripts in the root of the project, wherever the user is.
  const folders = (values.node ?? []).map((folder) => resolve(process.env['INIT_CWD'] ?? '.', folder))
  const chosen = runtimesFor(positionals, folders)

  process.umask(0o022)
  await import('./build.ts')
  await import('./build-sdk.ts')
  rmSync(output, { recursive: true, force: true })
  mkdirSync(output)
  console.error('Packing the npm packages')
  makeNpmPackage(output)
  pack(join(root, 'sdk'), output)
  packChart(output)
  copyFileSync(join(root, 'docs/api/openapi.json'), join(output, `proconsul_${version}_openapi.json`))
  for (const [at, runtime] of chosen.entries()) {
    console.error(`Building ${runtime.platform.name} (${at + 1} of ${chosen.length}), which can take minutes`)
    await releaseArchive(runtime)
  }
  writeChecksums(values.key)
  for (const name of readdirSync(output)) console.log(join('release', name))
}

await release().catch((error: Error) => {
  console.error(error.message)
  process.exit(1)
})
