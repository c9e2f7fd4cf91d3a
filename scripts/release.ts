/**
 * `npm run release`: creates all downloads in `release/`. SECURITY.md says where their Node.js comes from.
 *
 *     npm run release                          all systems
 *     npm run release -- linux_amd64           one of them
 *     npm run release -- --allow-outdated      also those whose Node.js lacks security releases
 *     npm run release -- --key=release@example.org   signs the checksums with this key of GnuPG
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { copyFileSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { version } from '../src/base/version.ts'
import { packChart } from './package/chart.ts'
import { makeDebianPackage } from './package/debian.ts'
import { makeExecutable } from './package/executable.ts'
import { copyManual } from './package/manual.ts'
import { writeNotices } from './package/notices.ts'
import { copyProgram, makeNpmPackage, pack } from './package/npm.ts'
import { platformNamed, platforms } from './package/platforms.ts'
import { makeZip } from './package/reproducible.ts'
import { npmRuntimes, OutdatedRuntime, projectSources, type Runtime } from './package/runtime.ts'
import { Runtimes } from './package/runtimes.ts'

const root = join(import.meta.dirname, '..')
const output = join(root, 'release')

/** An archive with a single file for the PATH, like Consul's archives. */
async function releaseLinux(runtime: Runtime, folder: string, runtimes: Runtimes): Promise<void> {
  const executable = join(folder, 'proconsul')
  await makeExecutable(runtime, await runtimes.builder(), executable)
  const notices = writeNotices(folder, [await runtimes.describe(runtime)])
  copyManual(folder)
  const architecture = runtime.platform.name.replace('linux_', '')
  const debianPackage = join(output, `proconsul_${version}_${architecture}.deb`)
  makeDebianPackage(debianPackage, { version, architecture, executable, ...notices })
}

async function releaseWindows(runtime: Runtime, folder: string, runtimes: Runtimes): Promise<void> {
  await makeExecutable(runtime, await runtimes.builder(), join(folder, 'proconsul.exe'))
  copyManual(folder)
  writeNotices(folder, [await runtimes.describe(runtime)])
}

/**
 * An archive with a folder, because macOS only runs signed programs, and changing Node.js would invalidate its
 * signature.
 */
async function releaseMac(runtime: Runtime, folder: string, runtimes: Runtimes): Promise<void> {
  const inside = join(folder, 'proconsul')
  const bin = join(inside, 'node_modules', runtime.platform.node, 'bin')
  copyProgram(inside)
  mkdirSync(bin, { recursive: true })
  copyFileSync(runtime.program, join(bin, 'node'))
  writeNotices(inside, [await runtimes.describe(runtime)])
}

async function releaseArchive(runtime: Runtime, runtimes: Runtimes): Promise<void> {
  const { name } = runtime.platform
  const folder = join(output, name)
  mkdirSync(folder)
  const fill = name.startsWith('linux')
    ? releaseLinux
    : name.startsWith('windows')
      ? releaseWindows
      : releaseMac
  await fill(runtime, folder, runtimes)
  makeZip(join(output, `proconsul_${version}_${name}.zip`), folder)
  rmSync(folder, { recursive: true })
}

/** A system that was asked for by name is never left out. */
async function chooseRuntimes(names: readonly string[], runtimes: Runtimes): Promise<Runtime[]> {
  const chosen: Runtime[] = []
  for (const platform of names.length > 0 ? new Set(names.map(platformNamed)) : platforms) {
    try {
      chosen.push(await runtimes.get(platform))
    } catch (error) {
      if (names.length > 0 || !(error instanceof OutdatedRuntime)) throw error
      console.error(`Leaving out ${error.message}`)
    }
  }
  return chosen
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
  const options = { key: { type: 'string' }, 'allow-outdated': { type: 'boolean' } } as const
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  const sources = projectSources(values['allow-outdated'])
  const runtimes = new Runtimes(sources)
  const chosen = await chooseRuntimes(positionals, runtimes)
  const fromNpm = npmRuntimes(sources)

  process.umask(0o022)
  await import('./build.ts')
  await import('./build-sdk.ts')
  rmSync(output, { recursive: true, force: true })
  mkdirSync(output)
  console.error('Packing the npm packages')
  makeNpmPackage(output, fromNpm)
  pack(join(root, 'sdk'), output)
  packChart(output)
  copyFileSync(join(root, 'docs/api/openapi.json'), join(output, `proconsul_${version}_openapi.json`))
  for (const [at, runtime] of chosen.entries()) {
    console.error(`Building ${runtime.platform.name} (${at + 1} of ${chosen.length}), which can take minutes`)
    await releaseArchive(runtime, runtimes)
  }
  writeChecksums(values.key)
  for (const name of readdirSync(output)) console.log(join('release', name))
}

await release().catch((error: Error) => {
  console.error(error.message)
  process.exit(1)
})
