import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { buildBundle } from './build-bundle.ts'

export type Release =
  | '0.1.0'
  | '0.2.0'
  | '0.3.0'
  | '0.4.0'
  | '0.5.0'
  | '0.6.0'
  | '0.7.0'
  | '0.8.0'
  | '0.9.0'
  | '0.10.0'
  | '0.11.0'
  | '0.12.0'

/** The only release that runs beside this one. */
export const lastRelease: Release = '0.12.0'
export const lastReleaseLevel = 11

const root = join(import.meta.dirname, '../..')

/** The folder with the sources of an older release. The first call installs it, which takes a minute. */
export function oldSources(release: Release): string {
  return execFileSync(join(root, 'scripts/get-release.sh'), [release], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  }).trim()
}

/** The command `proconsul` of an older release. Tests start the last one often, so it is bundled. */
export function oldRelease(release: Release): string {
  if (release !== lastRelease) return join(oldSources(release), 'bin/proconsul')
  const folder = join(root, `node_modules/.proconsul-${release}`)
  if (!existsSync(folder)) bundleInto(folder, oldSources(release))
  return join(folder, 'bin/proconsul')
}

/** The folder appears when it is complete. Another test may be faster. The old sources find the bundler in our node_modules. */
function bundleInto(folder: string, sources: string): void {
  const work = mkdtempSync(`${folder}-`)
  try {
    buildBundle(sources, work)
    renameSync(work, folder)
  } catch (error) {
    rmSync(work, { recursive: true })
    if (!existsSync(folder)) throw error
  }
}
