/** What `npm run release` builds for this machine. */
import { execFile } from 'node:child_process'
import { cpSync, globSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { exclusively } from '../support/port-lock.ts'

const project = join(import.meta.dirname, '../..')

/** A copy, because the build of another test file empties `release/`. */
export class Release {
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-release-'))

  /** `RELEASE_DIR=FOLDER` names the results of an earlier build, which saves a minute. */
  async build(): Promise<void> {
    const copy = (folder: string): void => cpSync(folder, this.#folder, { recursive: true })
    const earlier = process.env['RELEASE_DIR']
    if (earlier !== undefined) return copy(earlier)
    await exclusively('sdk/dist', async () => {
      await promisify(execFile)('npm', ['run', 'release', '--silent'], { cwd: project })
      copy(join(project, 'release'))
    })
  }

  file(pattern: string): string {
    const [name] = globSync(pattern, { cwd: this.#folder })
    if (name === undefined) throw new Error(`npm run release made no ${pattern}`)
    return join(this.#folder, name)
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
