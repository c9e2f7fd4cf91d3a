// The scripts in package.json import this first, so that each of them works in a fresh clone.
// It is plain JavaScript, because the Node.js that runs it may be too old for the rest.
import '../bin/check-node.mjs'
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))

function packagesOf(file) {
  return existsSync(root + file) ? JSON.parse(readFileSync(root + file, 'utf8')).packages : {}
}

function isInstalled() {
  const present = packagesOf('node_modules/.package-lock.json')
  return Object.entries(packagesOf('package-lock.json')).every(
    ([path, wanted]) => path === '' || wanted.optional || present[path]?.version === wanted.version,
  )
}

if (!isInstalled()) {
  console.error('Setting up: installing packages (once) …')
  const { status } = spawnSync('npm ci --no-fund --no-audit --loglevel=error', {
    shell: true, // On Windows, npm is a batch file.
    cwd: root,
    stdio: 'inherit',
  })
  if (status !== 0) {
    console.error('The packages could not be installed. Is the npm registry within reach?')
    process.exit(1)
  }
}
