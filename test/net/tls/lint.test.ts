/** Only `src/net/tls/` may create TLS servers, clients and contexts, and only `src/net/http/` may send requests. */
import { spawnSync } from 'node:child_process'
import { copyFileSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const root = join(import.meta.dirname, '../../..')

const refused = [
  "export { createServer } from 'node:tls'",
  "import { connect } from 'node:tls'; connect({})",
  "import { createSecureContext } from 'node:tls'; createSecureContext()",
  "import { TLSSocket } from 'node:tls'; new TLSSocket().end()",
  "import * as tls from 'node:tls'; tls.connect({})",
  "import tls from 'node:tls'; tls.connect({})",
  "import { connect } from 'tls'; connect({})",
  "import { request } from 'node:https'; request({})",
  "await import('node:https')",
  "import { connect } from 'node:http2'; connect('')",
  "import { createSecureServer } from 'node:http2'; createSecureServer()",
  "import * as http2 from 'node:http2'; http2.connect('')",
  "import { credentials } from '@grpc/grpc-js'; credentials.createSsl()",
  "import { ChannelCredentials } from '@grpc/grpc-js'; ChannelCredentials.createSsl()",
  "import { ServerCredentials } from '@grpc/grpc-js'; ServerCredentials.createSsl()",
  "await fetch('')",
  "import { request } from 'node:http'; request({})",
  "import { get } from 'http'; get({})",
  "import { Agent } from 'node:http'; new Agent().destroy()",
  "import * as http from 'node:http'; http.get({})",
  "import http from 'node:http'; http.get({})",
  "import { HttpsAgent } from '../../base/tls/https.ts'; new HttpsAgent().destroy()",
]
const allowed = [
  "import { createServer, type Server } from 'node:http'; export const server: Server = createServer()",
  "import type { TLSSocket } from 'node:tls'; export type Socket = TLSSocket",
  "import type { Agent } from 'node:https'; export type Own = Agent",
  "import { checkServerIdentity } from 'node:tls'; checkServerIdentity('', {})",
  "import { Metadata } from '@grpc/grpc-js'; new Metadata().clone()",
]

test('the linter refuses every other way to TLS and to a web server, and allows types and the module itself', () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-lint-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  copyFileSync(join(root, '.oxlintrc.json'), join(folder, '.oxlintrc.json'))
  const files = new Map([...refused, ...allowed].map((code, at) => [`src/features/new/${at}.ts`, code]))
  files.set('src/net/tls/own.ts', "import { Agent } from 'node:https'; new Agent().destroy()")
  for (const [file, code] of files) {
    mkdirSync(dirname(join(folder, file)), { recursive: true })
    writeFileSync(join(folder, file), code)
  }
  const oxlint = join(root, 'node_modules/oxlint/bin/oxlint')
  const { stdout } = spawnSync(process.execPath, [oxlint, '--format=json', 'src'], {
    cwd: folder,
    encoding: 'utf8',
  })
  const { diagnostics } = JSON.parse(stdout) as { diagnostics: { filename: string; code: string }[] }
  const found = diagnostics
    .filter(({ code }) => code.includes('no-restricted-'))
    .map(({ filename }) => files.get(filename))
  expect(new Set(found)).toEqual(new Set(refused))
})

test('no source loads node:http in a way that the linter does not see', () => {
  const loads = /(?:import|getBuiltinModule)\('(?:node:)?http'\)/
  const files = globSync('src/**/*.ts', { cwd: root })
  expect(files.filter((file) => loads.test(readFileSync(join(root, file), 'utf8')))).toEqual([])
})
