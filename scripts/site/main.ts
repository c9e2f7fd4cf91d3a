/**
 * The manual as a website. VitePress has its own packages in `site/`, so that other commands do not install it.
 *
 *     npm run docs          builds it, and serves it at http://localhost:4173/
 *     npm run docs:build    builds it into site/dist/, and fails on a dead link
 *
 * `SITE_BASE=/proconsul/` builds it for that path. `SOURCE_URL` is where the repository's files can be browsed.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'

const site = join(import.meta.dirname, '../../site')

function run(program: string, args: readonly string[], { shell } = { shell: false }): void {
  const { status } = spawnSync(program, args, { cwd: site, stdio: 'inherit', shell })
  if (status !== 0) process.exit(status ?? 1)
}

const installed = join(site, 'node_modules/.package-lock.json')
if (!existsSync(installed) || statSync(installed).mtimeMs < statSync(join(site, 'package-lock.json')).mtimeMs)
  // On Windows, npm is a batch file.
  run('npm ci --include=dev --loglevel=error', [], { shell: true })

const vitepress = join(site, 'node_modules/vitepress/bin/vitepress.js')
run(process.execPath, [vitepress, 'build'])
if (process.argv.includes('--serve')) run(process.execPath, [vitepress, 'preview'])
