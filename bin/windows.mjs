// What `bin/proconsul` does, for Windows; that file explains the flags. Node.js 12 can parse this.
import './check-node.mjs'
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const first = (...paths) => paths.map((path) => join(root, path)).find((path) => existsSync(path))

const ofApplications = `NODE_OPTIONS NODE_COMPILE_CACHE NODE_DEBUG NODE_DEBUG_NATIVE NODE_ICU_DATA NODE_PATH NODE_PENDING_DEPRECATION
  NODE_PRESERVE_SYMLINKS NODE_PRESERVE_SYMLINKS_MAIN NODE_REDIRECT_WARNINGS NODE_USE_ENV_PROXY NODE_V8_COVERAGE OPENSSL_CONF
  UV_THREADPOOL_SIZE UV_USE_IO_URING`
const wordsOf = (text = '') => text.split(/\s+/).filter(Boolean)
for (const name of wordsOf(ofApplications)) {
  if (process.env[name]) process.env[`PROCONSUL_KEPT_${name}`] = process.env[name]
  delete process.env[name]
}

const {
  PROCONSUL_NODE_OPTIONS: own = '',
  PROCONSUL_KEPT_NODE_OPTIONS: kept,
  LOCALAPPDATA: cache,
} = process.env
const inherited = wordsOf(process.argv[2] === 'agent' ? kept : '').filter((word) =>
  /^--max.(old.space|heap).size.*=/.test(word),
)
const heap = inherited.length > 0 ? inherited : ['--max-old-space-size-percentage=75']
const flags = [
  ...(/(old.space|heap).size/.test(own) ? [] : heap),
  '--max-semi-space-size=8',
  '--use-system-ca',
  '--disable-sigusr1',
  '--disable-warning=ExperimentalWarning',
  ...wordsOf(own),
  '--',
]
process.env.UV_THREADPOOL_SIZE = '16'
const compiled = process.env.PROCONSUL_COMPILE_CACHE || (cache && join(cache, 'proconsul'))
if (compiled) process.env.NODE_COMPILE_CACHE = compiled

// The console signals the child too, and it would be killed if this process ended first.
for (const name of ['SIGINT', 'SIGBREAK', 'SIGHUP']) process.on(name, () => {})
const args = [...flags, first('src/cli/main.ts', 'dist/proconsul.js'), ...process.argv.slice(2)]
spawn(process.execPath, args, { stdio: 'inherit' }).on('exit', (code) =>
  process.exit(code === null ? 1 : code),
)
