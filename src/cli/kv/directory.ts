/** Reads a directory as a source. What cannot be read stops the command, because skipping it would prune its key. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { SourceEntry } from '../../key-plan/plan.ts'
import type { Matcher } from './globs.ts'
import { checkSize, fileBytesMax } from './limits.ts'
import { refusal } from './report.ts'

export interface RawSource {
  readonly entries: readonly SourceEntry[]
  /** The names that `-exclude` left out. */
  readonly excluded: readonly string[]
}

export function readDirectory(root: string, isExcluded: Matcher): RawSource {
  if (!reading(root, () => statSync(root)).isDirectory())
    throw refusal(`${root} is not a directory; for an export, write @${root}`)
  const { names, excluded } = listFiles(root, isExcluded)
  const files = names.map((name) => ({ name, origin: join(root, name) }))
  let bytes = 0
  for (const { origin } of files) {
    const { size } = reading(origin, () => statSync(origin))
    if (size > fileBytesMax)
      throw refusal(`${origin} has ${size} bytes, more than ${fileBytesMax}; leave it out with -exclude`)
    checkSize(root, files.length, (bytes += size))
  }
  return {
    entries: files.map(({ name, origin }) => ({
      name,
      origin,
      value: reading(origin, () => readFileSync(origin)),
    })),
    excluded,
  }
}

function listFiles(
  root: string,
  isExcluded: Matcher,
): { readonly names: string[]; readonly excluded: string[] } {
  const [names, excluded, folders]: [string[], string[], string[]] = [[], [], ['']]
  for (const folder of folders) {
    const path = join(root, folder)
    for (const entry of reading(path, () => readdirSync(path, { withFileTypes: true }))) {
      const name = folder + entry.name
      if (isExcluded(name)) excluded.push(entry.isDirectory() ? `${name}/` : name)
      else if (entry.name.startsWith('.')) continue
      else if (entry.isDirectory()) folders.push(`${name}/`)
      else if (entry.isFile()) names.push(name)
      else {
        const kind = entry.isSymbolicLink() ? 'a symbolic link' : 'a special file'
        throw refusal(
          `${join(root, name)} is ${kind}; replace it with a regular file, or leave it out with -exclude`,
        )
      }
    }
    checkSize(root, Math.max(names.length, folders.length), 0)
  }
  return { names, excluded }
}

export function reading<T>(path: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw unreadable(path, error)
  }
}

export const unreadable = (path: string, error: unknown): Error =>
  refusal(`Cannot read "${path}": ${(error as Error).message.split(',')[0]}; check its name and permissions`)
