import { execFileSync } from 'node:child_process'
import { join } from 'node:path'

export type Release = '0.1.0' | '0.2.0' | '0.3.0' | '0.4.0'

/** The only release that runs beside this one. */
export const lastRelease: Release = '0.4.0'

/** The command `proconsul` of an older release. The first call installs it, which takes a minute. */
export function oldRelease(release: Release): string {
  const script = join(import.meta.dirname, '../../scripts/get-release.sh')
  const folder = execFileSync(script, [release], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  }).trim()
  return join(folder, 'bin/proconsul')
}
