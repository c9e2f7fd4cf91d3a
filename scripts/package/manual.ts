/** Messages name pages such as `docs/recovery.md`. Packages contain them, because the network may be down by then. */
import { copyFileSync, globSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'

const root = join(import.meta.dirname, '../..')

/** `files` in package.json repeats these, because npm itself packs an installation from git. */
export const manualPatterns = ['docs/**/*.md', 'CHANGELOG.md', 'SECURITY.md']

/** Pairs of a file and its path in a package. The paths are those of the repository, so links between pages work. */
export function manualFiles(): readonly (readonly [file: string, path: string])[] {
  const paths = globSync(manualPatterns, { cwd: root })
  return paths.toSorted().map((path) => [join(root, path), path])
}

export function copyManual(folder: string): void {
  for (const [file, path] of manualFiles()) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    copyFileSync(file, join(folder, path))
  }
}
