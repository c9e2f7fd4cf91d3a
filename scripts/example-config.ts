/**
 * `npm run example config`: a harmless change of configuration stays, and a bad one is rolled back. It starts an agent of its
 * own on free ports, from the sources or from the program that `PROCONSUL=FILE` names.
 */
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ApiClient } from '../src/api/client/client.ts'
import type { Command } from './example-languages.ts'
import { freePorts, host } from './example-ports.ts'
import {
  endPrograms,
  fromSources,
  neutralEnvironment,
  startProgram,
  until,
  type Program,
} from './example-programs.ts'

const proconsul: Command = process.env['PROCONSUL'] ? [process.env['PROCONSUL']] : fromSources
const instances = ['shop-1', 'shop-2', 'shop-3']
const programs: Program[] = []
let folder: string | undefined
let ending: Promise<void> | undefined

function start(api: ApiClient, args: readonly string[], onLine?: (line: string) => void): Program {
  if (ending) throw new Error('the example was interrupted')
  const env = { ...neutralEnvironment(), CONSUL_HTTP_ADDR: api.address }
  const program = startProgram([...proconsul, ...args], { env, cwd: folder }, onLine)
  programs.push(program)
  return program
}

/** An instance that watches its settings, and fails its check while it has no connections. */
async function runShop(api: ApiClient, id: string): Promise<never> {
  const body = JSON.stringify({ Name: 'shop', ID: id, Check: { CheckID: id, TTL: '1h' } })
  await api.request('PUT', '/v1/agent/service/register', { body })
  for (let index = 0; ;) {
    const reply = await api.request('GET', '/v1/kv/config/shop/pool.json', { query: `raw&index=${index}` })
    index = Number(reply.headers['x-consul-index'])
    const { connections } = JSON.parse(reply.body.toString()) as { connections: number }
    await api.request('PUT', `/v1/agent/check/${connections > 0 ? 'pass' : 'fail'}/${id}`)
  }
}

async function sync(
  api: ApiClient,
  connections: number,
  flags: readonly string[],
  expectedCode: number,
): Promise<void> {
  writeFileSync(
    join(folder as string, 'shop/pool.json'),
    `${JSON.stringify({ connections }, undefined, 2)}\n`,
  )
  const args = ['kv', 'sync', ...flags, './shop', 'config/shop']
  console.log(`$ proconsul ${args.join(' ')}`)
  const [code] = await once(start(api, args, console.log).process, 'close')
  if (code !== expectedCode) throw new Error(`kv sync exited with ${code} instead of ${expectedCode}`)
  console.log(`Exit code ${code}.\n`)
}

export async function tellConfigStory(): Promise<void> {
  console.log('Starting an agent …\n')
  folder = mkdtempSync(join(tmpdir(), 'proconsul-config-'))
  mkdirSync(join(folder, 'shop'))
  const { http, server, gossip } = await freePorts('http', 'server', 'gossip')
  const ports = `http = ${http}, server = ${server}, serf_lan = ${gossip}, serf_wan = -1, dns = -1, grpc = -1, grpc_tls = -1`
  const api = new ApiClient({ address: `${host}:${http}` })
  const agent = start(api, ['agent', '-dev', `-bind=${host}`, `-hcl=ports { ${ports} }`])
  const untilHealthy = (service: string, count: number): Promise<true> =>
    until(agent, async () => {
      const reply = await api
        .request('GET', `/v1/health/service/${service}`, { query: 'passing' })
        .catch(() => undefined)
      return (
        (reply?.status === 200 && (JSON.parse(reply.body.toString()) as unknown[]).length === count) ||
        undefined
      )
    })
  await untilHealthy('consul', 1)
  await sync(api, 10, [], 0)
  for (const id of instances)
    runShop(api, id).catch((error: Error) => ending ?? console.error(`${id}: ${error.message}`))
  await untilHealthy('shop', instances.length)

  console.log('Three instances of "shop" watch that key. First, a harmless change:')
  await sync(api, 20, ['-show-values', '-verify=2s', '-service=shop'], 0)
  console.log('Now a typo that is still valid JSON:')
  await sync(api, 0, ['-show-values', '-verify=5m', '-grace=2s', '-service=shop'], 4)
  await untilHealthy('shop', instances.length)
  console.log('All three instances have the old value back, and are healthy again.')
}

export function endConfigStory(): Promise<void> {
  ending ??= endPrograms(programs, 'SIGKILL').then(() => {
    if (folder) rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  })
  return ending
}
