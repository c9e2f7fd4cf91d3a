import { posix } from 'node:path'
import { PatternError, shellPattern } from '../../key-plan/shell-pattern.ts'
import { withoutEmptyParts } from '../keys.ts'
import { refusal } from './report.ts'

export type Matcher = (name: string) => boolean

/** For the flags that choose how a file is read. */
export async function matcherOf(flag: 'expand' | 'syntax', globs: readonly string[] = []): Promise<Matcher> {
  if (globs.length === 0) return () => false
  const { default: picomatch } = await import('picomatch')
  return atAnyDepth(flag, globs, (pattern) => picomatch(pattern, { dot: true, windows: false }))
}

/** For `-exclude`, where a pattern that is misread loses keys. */
export const excluderOf = (globs: readonly string[] = [], withoutExtension = false): Matcher =>
  atAnyDepth('exclude', globs, (pattern, glob) => {
    try {
      return shellPattern(pattern, withoutExtension && !glob.endsWith('/'))
    } catch (error) {
      throw error instanceof PatternError
        ? refusal(`Invalid pattern "${glob}" in -exclude; ${error.message}`)
        : error
    }
  })

/** As in `.gitignore`: a pattern without a slash matches at any depth, and a folder includes all that is below it. */
function atAnyDepth(
  flag: string,
  globs: readonly string[],
  compile: (pattern: string, glob: string) => Matcher,
): Matcher {
  // `$DIR/secret` has two slashes if the variable ends with one.
  const spellings = new Set(globs.flatMap((glob) => [glob, withoutEmptyParts(glob)]))
  const matchers = [...spellings].map((glob) => {
    const pattern = glob.replace(/^\.?\/(?:\.\/)*/, '').replace(/\/$/, '')
    if (pattern === '' || pattern.startsWith('!'))
      throw refusal(`Invalid pattern "${glob}" in -${flag}; use one such as '*.md', without negation`)
    // Read as one name, a list would match nothing, and `-exclude` would protect nothing.
    if (pattern.replaceAll(/\\.|\{.*\}|\[.*?\]/g, '').includes(','))
      throw refusal(
        `Invalid pattern "${glob}" in -${flag}; repeat the flag for each pattern, or write [,] for a comma in a name`,
      )
    const matches = compile(pattern, glob)
    const isAnchored = /\/./.test(glob)
    return (parts: readonly string[]): boolean =>
      parts.some((part, at) => matches(isAnchored ? parts.slice(0, at + 1).join('/') : part))
  })
  return (name) => matchers.some((matches) => matches(name.split('/')))
}

/** Plans and errors print whole keys and paths. Copied into `-exclude`, such a name would protect nothing. */
export function expectRelative(globs: readonly string[], roots: readonly string[]): void {
  const folders = roots.map((root) => posix.join(root, '.', '/')).filter((folder) => !/^\.?\/$/.test(folder))
  for (const glob of globs) {
    const path = glob.replace(/^\.\//, '')
    const folder = folders.find((each) => path.startsWith(each) && path !== each)
    const nested = path.startsWith('/') ? path.slice(1) : posix.join('/', path)
    if (folder)
      throw refusal(
        `-exclude=${glob} must be relative to ${folder}; write /${path.slice(folder.length)}, or ${nested} for a subfolder of that name`,
      )
  }
}
