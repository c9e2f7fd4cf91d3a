/** `npm run format [-- PATH …]` formats all code, or only those paths. */
import { spawnSync } from 'node:child_process'
import { join, resolve } from 'node:path'

export const codeFolders: readonly string[] = ['src', 'sdk', 'ui', 'test', 'scripts', 'bench']

if (import.meta.main) {
  // npm runs scripts in the project's root, wherever the user is.
  const named = process.argv.slice(2).map((path) => resolve(process.env['INIT_CWD'] ?? '.', path))
  const tool = join(import.meta.dirname, '../node_modules/oxfmt/bin/oxfmt')
  const paths = named.length > 0 ? named : codeFolders
  process.exitCode = spawnSync(process.execPath, [tool, ...paths], { stdio: 'inherit' }).status ?? 1
}
