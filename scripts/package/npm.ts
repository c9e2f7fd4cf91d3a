/** Builds the npm package, and the folder for macOS: the program without its sources. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { copyManual } from './manual.ts'

const root = join(import.meta.dirname, '../..')
const needed = ['name', 'version', 'description', 'license', 'type', 'engines', 'bin', 'exports']
const launchers = ['bin/proconsul', 'bin/windows.mjs', 'bin/check-node.mjs']

/** The libraries are bundled, so the package has no dependencies. */
export function copyProgram(folder: string, additions: object = {}): void {
  const built = readdirSync(join(root, 'dist')).map((name) => join('dist', name))
  for (const file of ['LICENSE', 'README.md', ...launchers, ...built]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true })
    copyFileSync(join(root, file), join(folder, file))
  }
  copyManual(folder)
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Record<string, unknown>
  const ours = Object.fromEntries(needed.map((name) => [name, manifest[name]]))
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify({ ...ours, ...additions }, undefined, 2)}\n`)
}

/** Writes `proconsul-VERSION.tgz` to the folder `output`. */
export function makeNpmPackage(output: string): void {
  const folder = join(output, 'npm')
  copyProgram(folder, { scripts: { preinstall: 'node bin/preinstall.mjs' } })
  copyFileSync(join(import.meta.dirname, 'preinstall.mjs'), join(folder, 'bin/preinstall.mjs'))
  pack(folder, output)
  rmSync(folder, { recursive: true })
}

/** Writes the package in `folder` to a file in `output`, named after its name and version. */
export function pack(folder: string, output: string): void {
  execFileSync('npm', ['pack', folder, '--silent', `--pack-destination=${output}`], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
}
