/** Without `SOURCE_URL`, the site has a plain page for each example or source file that the manual links to. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { read, root, sourcePath } from './pages.ts'

const escaped = (text: string): string => text.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`)

/** Running an example leaves packages and keys in its folder. Without Git, only the folder's own files count. */
function filesBelow(folder: string): readonly string[] {
  const { status, stdout } = spawnSync('git', ['ls-files', '-z', folder], { cwd: root, encoding: 'utf8' })
  const names =
    status === 0 ? stdout.split('\0') : readdirSync(join(root, folder)).map((name) => `${folder}/${name}`)
  return names.filter((name) => statSync(join(root, name), { throwIfNoEntry: false })?.isFile())
}

/** A folder becomes a list of its files, each with its page. */
export function writeSource(path: string, outDir: string, base: string): void {
  const files = statSync(join(root, path)).isDirectory() ? filesBelow(path) : undefined
  for (const file of files ?? []) writeSource(file, outDir, base)
  const links = files?.map((file) => `<a href="${base}${encodeURI(sourcePath(file))}">${escaped(file)}</a>`)
  const page = join(outDir, sourcePath(path))
  mkdirSync(dirname(page), { recursive: true })
  writeFileSync(
    page,
    `<!doctype html><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><title>${escaped(path)}</title>
<pre style="white-space: pre-wrap; overflow-wrap: anywhere">${links?.join('\n') ?? escaped(read(path))}</pre>\n`,
  )
}
