/** Recognises a Git checkout that is incomplete. It reads only files, because a pipeline's image may lack Git. */
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import type { SourceEntry } from '../../key-plan/plan.ts'
import type { Problem } from '../../key-plan/problem.ts'
import { reading } from './directory.ts'

const pointerBytesMax = 1_024
const pointerSyntax = /^version https:\/\/git-lfs\.github\.com\/spec\/v1\r?\n(?:.*\r?\n)*oid sha256:/

/** Without Git LFS, a checkout has these in place of the files. They even pass as YAML. */
export function lfsPointers(files: readonly SourceEntry[]): Problem[] {
  return files
    .filter(
      ({ value }) => value.length < pointerBytesMax && pointerSyntax.test(Buffer.from(value).toString()),
    )
    .map(({ name, origin = name }) => ({ code: 'lfs-pointer', name: origin }))
}

/**
 * A plain `git clone` leaves a submodule as an empty folder, as if somebody had deleted its files. Only
 * `.gitmodules` tells the two apart. `deleted` has the names that a plan would prune.
 */
export function missingSubmodules(root: string, deleted: readonly string[]): Problem[] {
  if (deleted.length === 0) return []
  const start = realpathSync(root)
  const folders = new Set(deleted.flatMap(foldersOf).map((folder) => join(start, folder)))
  return [...upToRepository(start), ...folders]
    .flatMap(submodulesOf)
    .filter((path) => folders.has(path) && !hasFiles(path))
    .map((path) => ({ code: 'missing-submodule', name: join(root, relative(start, path)) + sep }))
}

const foldersOf = (name: string): string[] =>
  [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index))

function upToRepository(folder: string): string[] {
  const isLast = existsSync(join(folder, '.git')) || dirname(folder) === folder
  return isLast ? [folder] : [folder, ...upToRepository(dirname(folder))]
}

function submodulesOf(folder: string): string[] {
  const file = join(folder, '.gitmodules')
  const text = existsSync(file) ? reading(file, () => readFileSync(file, 'utf8')) : ''
  return [...text.matchAll(/^[ \t]*path[ \t]*=[ \t]*(?:"(.*)"|([^#;\n]+))/gim)].map(
    ([, quoted, plain = '']) => join(folder, quoted ?? plain.trim(), '.'),
  )
}

/** The artifacts of a pipeline often lose empty folders. */
const hasFiles = (folder: string): boolean =>
  existsSync(folder) && reading(folder, () => readdirSync(folder)).some((name) => name !== '.git')
