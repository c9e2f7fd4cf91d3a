// npm runs this before it packs the project, for `npm pack` and for an installation from git, and after it installed
// the packages of a clone.
import { existsSync } from 'node:fs'

const { npm_command: command, npm_config_global: isForAll, _PACOTE_NO_PREPARE_: isFromGit } = process.env

if (isForAll && isFromGit) {
  // npm would install the packages that the build needs for everybody as well, and they would not be found here.
  console.error('npm cannot build a package from git while it installs it with --global. Do it in two steps:')
  console.error('  npm pack URL && npm install --global ./proconsul-*.tgz')
  process.exit(1)
}
// A clone that was installed with `npm ci` or --omit=dev, or linked for everybody, runs its sources.
if (command !== 'ci' && !isForAll && existsSync('node_modules/typescript')) {
  await import('./set-up.mjs')
  await import('./build.ts')
}
