/** Which Markdown files are pages of the site, and where their links lead. Paths are relative to the repository. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { anchorOf } from '../anchor.ts'

export const root = fileURLToPath(new URL('../..', import.meta.url))
export const pages: readonly string[] = globSync(['*.md', 'docs/**/*.md', 'sdk/README.md'], { cwd: root })
  .map((page) => page.replaceAll('\\', '/'))
  .toSorted()

export const read = (page: string): string => readFileSync(join(root, page), 'utf8')

/** A folder's README is its first page. */
export const sitePath = (page: string): string => page.replace(/README\.md$/, 'index.md')

export function hasTarget(file: string, anchor: string): boolean {
  if (!existsSync(join(root, file))) return false
  return (
    anchor === '' ||
    [...read(file).matchAll(/^#+ (.*)$/gm)].some(([, heading = '']) => anchorOf(heading) === anchor)
  )
}

/** The page that shows a file or folder. Web servers hide names that begin with a dot. */
export const sourcePath = (path: string): string => `source/${path.replace(/(?<=^|\/)\./g, '_')}.html`

/** For a file that is no page, it is the `source` to show, unless there is a `sourceUrl`. Throws for a dead link. */
export function siteLink(
  page: string,
  href: string,
  sourceUrl: string | undefined,
): string | { readonly source: string } {
  if (/^[a-z]+:/.test(href)) return href
  const [path = '', anchor = ''] = decodeURI(href).split('#')
  const file = path === '' ? page : posix.join(posix.dirname(page), path)
  if (!hasTarget(file, anchor)) throw new Error(`${page} has a dead link to ${href}; correct or remove it`)
  const hash = anchor && `#${anchor}`
  if (pages.includes(file)) return `/${sitePath(file)}${hash}`
  return sourceUrl ? `${sourceUrl}/${file}${hash}` : { source: file.replace(/\/$/, '') }
}
