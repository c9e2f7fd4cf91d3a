// Ends the process if this Node.js is older than engines.node in package.json. bin/proconsul has the same check.
// Node.js 12 can run this file. `prestart` and `pretest` run it alone, because --import only came with Node.js 18.
import { readFileSync } from 'fs'

const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'))
const needed = engines.node.replace('>=', '')
const found = process.versions.node

const toNumber = (version) => version.split('.', 3).reduce((sum, part) => sum * 1000 + parseInt(part, 10), 0)

if (toNumber(found) < toNumber(needed)) {
  console.error(`proconsul needs Node.js ${needed} or newer, and ${process.execPath} is ${found}.`)
  console.error('Install a current Node.js from https://nodejs.org, and put it first in the PATH.')
  process.exit(1)
}
