/** The commands for configuration against one server in this process, whose requests a test can disturb. */
import crypto from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { startListener } from '../../../src/api/http/listener.ts'
import { textReply } from '../../../src/api/replies.ts'
import type { CliEnvironment } from '../../../src/cli/environment.ts'
import type { ApiReply, ApiRequest } from '../../../src/ports/request.ts'
import { aclWorld, management } from '../../support/acl-world.ts'
import { apiConfig } from '../../support/api-config.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { routes } from '../../support/routes.ts'
import { runWith } from '../fake-environment.ts'

export type Files = Readonly<Record<string, string | Uint8Array>>
export type Interceptor = (request: ApiRequest, pass: () => Promise<ApiReply>) => Promise<ApiReply> | ApiReply

export function directoryOf(files: Files): string {
  const root = mkdtempSync(join(tmpdir(), 'proconsul-keys-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), content)
  }
  return root
}

export const numbered = (count: number, value = 'v'): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]))

export const saying = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) })

export const undoIn = (output: string): string => /To undo: proconsul kv (.+)/.exec(output)?.[1] ?? 'no undo'

/** `stored`: the keys below `p/`. */
/** Each plan's ID would take a quarter of a second. */
function hashQuickly(): void {
  const { scryptSync } = crypto
  crypto.scryptSync = (password, salt, bytes) => scryptSync(password, salt, bytes, { N: 2 })
  syncBuiltinESMExports()
  onTestFinished(() => {
    crypto.scryptSync = scryptSync
    syncBuiltinESMExports()
  })
}

export async function keyWorld(stored: Files = {}, { hasAcls = false, perKey = 20, bytes = 8_000_000 } = {}) {
  hashQuickly()
  const limits = { ...apiConfig.limits, kvValueBytesMax: 524_288 }
  const { api, registry } = hasAcls ? aclWorld() : registryWorld({ limits, checksKeyNames: true })
  registry.apply({ type: 'limit-key-versions', limits: { perKey, bytes } })
  const pass = async (request: ApiRequest): Promise<ApiReply> =>
    !hasAcls && request.path.startsWith('/v1/acl/') ? textReply(401, 'ACL support disabled') : api(request)
  const handler = async (request: ApiRequest): Promise<ApiReply> => {
    world.requests.push(request)
    return world.intercept(request, () => pass(request))
  }
  const listener = await startListener({ routes, handler }, { host: '127.0.0.1', port: 0 })
  onTestFinished(() => listener.stop())
  const environment = { CONSUL_HTTP_ADDR: `127.0.0.1:${listener.address.port}` }
  const call = (line: string, body: string | object = '') =>
    ask(api, line, { body, headers: { 'x-consul-token': management } })
  const kv = (line: string, cli: Partial<CliEnvironment> = {}) =>
    runWith(['kv', ...line.split(' ')], { environment, ...cli })
  const world = {
    registry,
    address: environment.CONSUL_HTTP_ADDR,
    requests: [] as ApiRequest[],
    intercept: ((_, next) => next()) as Interceptor,
    ask: call,
    kv,
    /** Runs `diff` or `sync` from these files to `p/`. */
    from: (command: string, files: Files, cli?: Partial<CliEnvironment>) =>
      kv(`${command} ${directoryOf(files)} p`, cli),
    keys: (): Record<string, string> =>
      Object.fromEntries(
        registry.state
          .kvList('p/')
          .run()
          .value.map(({ key, value }) => [key.slice(2), value?.toString() ?? '']),
      ),
    async lock(key: string): Promise<void> {
      await call('PUT /v1/catalog/register', { Node: 'n1', Address: '127.0.0.1' })
      const { json } = await call('PUT /v1/session/create', { Node: 'n1', NodeChecks: [] })
      await call(`PUT /v1/kv/${key}?acquire=${(json as { ID: string }).ID}`, 'held')
    },
    async token(Rules: string): Promise<string> {
      const Name = `policy${registry.index}`
      await call('PUT /v1/acl/policy', { Name, Rules })
      const { json } = await call('PUT /v1/acl/token', { Description: 'pipeline', Policies: [{ Name }] })
      return `-token=${(json as { SecretID: string }).SecretID}`
    },
  }
  for (const [name, value] of Object.entries(stored)) await call(`PUT /v1/kv/p/${name}`, Buffer.from(value))
  return world
}

export type KeyWorld = Awaited<ReturnType<typeof keyWorld>>

/** Applies `disturb` to the write with this number, from 1. */
export function atWrite(number: number, disturb: Interceptor): Interceptor {
  let count = 0
  return (request, pass) => (request.method === 'PUT' && ++count === number ? disturb(request, pass) : pass())
}

export const lostLeader = (): ApiReply => textReply(500, 'leadership lost while committing log')
