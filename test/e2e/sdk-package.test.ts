/** The packed SDK in an empty TypeScript project, as an ES module and as CommonJS, with the Node.js of this machine. */
import { execFile } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { exclusively } from '../support/port-lock.ts'

const net = await claimNet()
const project = join(import.meta.dirname, '../..')
const libraries = join(project, 'node_modules')
const folder = mkdtempSync(join(tmpdir(), 'proconsul-sdk-'))
const agent = new AgentProcess(`${net}.1`, 'package', ['-dev'])

/** Without the project's own programs, which would come first. */
const paths = (process.env['PATH'] ?? '').split(delimiter).filter((path) => !path.includes('node_modules'))
const environment = { ...process.env, PATH: paths.join(delimiter), CONSUL_HTTP_ADDR: `${agent.host}:8500` }
async function run(program: string, args: readonly string[], cwd = folder): Promise<string> {
  try {
    return (await promisify(execFile)(program, args, { cwd, env: environment })).stdout
  } catch (error) {
    const { stdout, stderr } = error as { readonly stdout: string; readonly stderr: string }
    throw new Error(`${program} ${args.join(' ')}:\n${stdout}${stderr}`, { cause: error })
  }
}

beforeAll(async () => {
  await exclusively('sdk/dist', async () => {
    await run('npm', ['run', 'build-sdk'], project)
    await run('npm', ['pack', join(project, 'sdk')])
  })
  await agent.start()
  await eventually('it leads', () => agent.put('/v1/kv/ready'))
})
afterAll(async () => {
  await agent.kill()
  rmSync(folder, { recursive: true })
})

const program = `
import { createServer } from 'node:http'
import { Client, ApiError, type Instance } from '@proconsul/client'
import { serviceFetch, startAndRegister } from '@proconsul/client/http'
import * as grpc from '@proconsul/client/grpc'
import proconsul from '@proconsul/client/fastify'
import { Server } from '@grpc/grpc-js'

async function main(): Promise<void> {
  const client = new Client()
  const name = process.argv[2] ?? ''
  const web = await startAndRegister((_, response) => void response.end('hello'), { name, host: '${net}.1', drainMs: 0 })
  const rpc = await grpc.startAndRegister(new Server(), { name: \`\${name}-rpc\`, host: '${net}.1', drainMs: 0 })
  const found: readonly Instance[] = await client.findService(rpc.name)
  const answer = await (await serviceFetch()(\`http://\${name}.service.consul/\`)).text()
  const missing = await client.agent.service('x').catch((error: unknown) => error instanceof ApiError && error.status)
  console.log(answer, found.length, missing, typeof proconsul, typeof createServer)
  await Promise.all([web.close(), rpc.close()])
}
main().catch((error: unknown) => {
  console.error(error)
  process.exit(1)
})
`

/** What the examples in the README take for granted. */
const given = `
declare const http: typeof import('node:http')
declare const createServer: typeof import('node:http').createServer
declare const readFileSync: typeof import('node:fs').readFileSync
declare const credentials: typeof import('@grpc/grpc-js').credentials
declare const consulChannel: typeof import('@proconsul/client/grpc').consulChannel
declare const Client: typeof import('@proconsul/client').Client
declare const client: import('@proconsul/client').Client
declare const server: import('@grpc/grpc-js').Server
declare const CartClient: typeof import('@grpc/grpc-js').Client
declare const app: import('node:http').RequestListener
declare const handler: import('node:http').RequestListener
declare const fastify: {
  register<Options>(plugin: (app: import('@proconsul/client/fastify').FastifyLike, options: Options, done: () => void) => void, options: Options): Promise<void>
  listen(options: { port: number }): Promise<void>
}
declare function backUp(options: { fencingToken: number; signal: AbortSignal }): Promise<void>
declare function collectOrders(): Promise<void>
`

/** Each example becomes a module of its own. */
function writeExamples(home: string): readonly string[] {
  const examples = readFileSync(join(project, 'sdk/README.md'), 'utf8').matchAll(/^```ts\n([^]*?)^```$/gm)
  writeFileSync(join(home, 'given.d.ts'), given)
  const files = [...examples].map(([, text = ''], at) => {
    const [, imports = '', body = ''] = /^((?:import .*\n)*)([^]*)$/.exec(text) ?? []
    writeFileSync(join(home, `example-${at}.ts`), `${imports}export async function run() {\n${body}}\n`)
    return `example-${at}.ts`
  })
  return ['given.d.ts', ...files]
}

test.each(['module', 'commonjs'])('it compiles strictly and runs in a project of type %s', async (type) => {
  onTestFailed(() => console.log(agent.output.slice(-3_000)))
  const home = join(folder, type)
  mkdirSync(home)
  writeFileSync(join(home, 'package.json'), JSON.stringify({ name: 'empty', version: '1.0.0', type }))
  writeFileSync(join(home, 'main.ts'), program)
  const files = ['main.ts', ...writeExamples(home)]
  expect(files.length).toBeGreaterThan(15)
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    module: 'nodenext',
    target: 'es2022',
    types: [],
    outDir: 'out',
  }
  writeFileSync(join(home, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }))
  const [packed = ''] = globSync('*.tgz', { cwd: folder })
  await run('npm', ['install', '--offline', '--no-audit', '--no-fund', join(folder, packed)], home)
  // What its users have besides.
  for (const library of ['@grpc/grpc-js', '@types/node', 'undici-types']) {
    mkdirSync(dirname(join(home, 'node_modules', library)), { recursive: true })
    symlinkSync(join(libraries, library), join(home, 'node_modules', library))
  }
  await run(process.execPath, [join(libraries, 'typescript/bin/tsc'), '-p', home], home)
  expect(await run('node', ['out/main.js', `packed-${type}`], home)).toBe('hello 1 404 function function\n')
})
