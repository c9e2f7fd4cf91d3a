/** Builds the bundles that users install, of this clone and of older releases, so that both are measured alike. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { withAccessControl, type Product } from './products.ts'

const root = join(import.meta.dirname, '..')

/** A folder that lasts as long as this process. Below it, the packages of this clone are found, such as the bundler. */
function workFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-bundle-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  return folder
}

function run(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim()
}

/** Returns the command `proconsul` of this clone. */
export function ourBundle(): string {
  const folder = workFolder()
  run(process.execPath, join(root, 'scripts/build.ts'), join(folder, 'dist'))
  cpSync(join(root, 'bin'), join(folder, 'bin'), { recursive: true })
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  return join(folder, 'bin/proconsul')
}

/** Returns the command `proconsul` of a release, which its own script bundles with its own libraries. */
function releaseBundle(release: string): string {
  const sources = run(join(root, 'scripts/get-release.sh'), release)
  const packages = join(sources, 'node_modules')
  const folder = join(workFolder(), release)
  mkdirSync(folder)
  cpSync(`${sources}/`, folder, { recursive: true, dereference: true, filter: (path) => path !== packages })
  symlinkSync(packages, join(folder, 'node_modules'))
  run(process.execPath, join(folder, 'scripts/build.ts'))
  // The launcher prefers sources.
  rmSync(join(folder, 'src'), { recursive: true })
  return join(folder, 'bin/proconsul')
}

/** The command of the release that `--release=VERSION` names, by that version. Empty without the option. */
export function chosenRelease(): Readonly<Record<string, string>> {
  const release = process.argv.find((argument) => argument.startsWith('--release='))?.split('=')[1]
  return release === undefined ? {} : { [release]: releaseBundle(release) }
}

/** This code and the chosen release, both with access control. */
export function bundlesWithAccessControl(): readonly Product[] {
  const programs = { proconsul: process.env['PROCONSUL'] ?? ourBundle(), ...chosenRelease() }
  return Object.entries(programs).map(([name, program]) => withAccessControl(name, program))
}

/** A file below `src/`, the name of a constant or field in it that has a number, and another number. */
export type Constant = readonly [file: string, name: string, value: number]

/** The text of a source file with another value. Throws unless the file gives this name exactly one number. */
export function withConstant(source: string, [file, name, value]: Constant): string {
  const pattern = new RegExp(`(?<=\\b${name}(?: =|:) )\\d\\w*(?: \\* \\w+)*`, 'g')
  const found = source.match(pattern)?.length ?? 0
  if (found !== 1) throw new Error(`src/${file} gives ${name} a number ${found} times; expected once`)
  return source.replace(pattern, String(value))
}

/** A file below `src/`, an expression in it, and another expression. */
export type Substitution = readonly [file: string, from: string, to: string]

/** Throws unless the file has the expression exactly once. */
export function withSubstitution(source: string, [file, from, to]: Substitution): string {
  const parts = source.split(from)
  if (parts.length !== 2)
    throw new Error(`src/${file} has "${from}" ${parts.length - 1} times; expected once`)
  return parts.join(to)
}

/** Returns the command `proconsul` of this clone, built with other values for what has no setting. */
export function bundleWith(
  constants: readonly Constant[],
  substitutions: readonly Substitution[] = [],
): string {
  const folder = workFolder()
  for (const part of ['bin', 'LICENSE', 'package.json', 'proto', 'scripts', 'sdk/src', 'src', 'ui'])
    cpSync(join(root, part), join(folder, part), { recursive: true })
  const edit = (name: string, change: (source: string) => string): void => {
    const file = join(folder, 'src', name)
    writeFileSync(file, change(readFileSync(file, 'utf8')))
  }
  for (const each of constants) edit(each[0], (source) => withConstant(source, each))
  for (const each of substitutions) edit(each[0], (source) => withSubstitution(source, each))
  run(process.execPath, join(folder, 'scripts/build.ts'))
  rmSync(join(folder, 'src'), { recursive: true })
  return join(folder, 'bin/proconsul')
}
