/**
 * What the examples about configuration share: an agent of their own on free ports, and a service that watches a key. The agent
 * runs from the sources, or from the program that `PROCONSUL=FILE` names.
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

/** The three instances of "shop" in one namespace. */
export interface Shop {
  /** Each number of connections that an instance has used, oldest first. */
  readonly settings: ReadonlySet<number>
  untilHealthy(): Promise<unknown>
}

const proconsul: Command = process.env['PROCONSUL'] ? [process.env['PROCONSUL']] : fromSources
const instances = ['shop-1', 'shop-2', 'shop-3']
const programs: Program[] = []
let address = ''
let folder: string | undefined
let ending: Promise<void> | undefined

function start(args: readonly string[], onLine?: (line: string) => void): Program {
  if (ending) throw new Error('the example was interrupted')
  const env = { ...neutralEnvironment(), CONSUL_HTTP_ADDR: address }
  const program = startProgram([...proconsul, ...args], { env, cwd: folder }, onLine)
  programs.push(program)
  return program
}

function untilHealthy(api: ApiClient, service: string, count: number): Promise<true> {
  return until(programs[0] as Program, async () => {
    const reply = await api
      .request('GET', `/v1/health/service/${service}`, { query: 'passing' })
      .catch(() => undefined)
    return (
      (reply?.status === 200 && (JSON.parse(reply.body.toString()) as unknown[]).length === count) ||
      undefined
    )
  })
}

/** An instance that watches its settings, and fails its check while it has no connections. */
async function runInstance(api: ApiClient, id: string, settings: Set<number>): Promise<never> {
  const body = JSON.stringify({ Name: 'shop', ID: id, Check: { CheckID: id, TTL: '1h' } })
  await api.request('PUT', '/v1/agent/service/register', { body })
  for (let index = 0; ;) {
    const reply = await api.request('GET', '/v1/kv/config/shop/pool.json', { query: `raw&index=${index}` })
    index = Number(reply.headers['x-consul-index'])
    const { connections } = JSON.parse(reply.body.toString()) as { connections: number }
    settings.add(connections)
    await api.request('PUT', `/v1/agent/check/${connections > 0 ? 'pass' : 'fail'}/${id}`)
  }
}

/** With `namespaces`, each gets a listener, and the ordinary port refuses requests that name none. */
export async function startAgent<Name extends string = never>(
  ...namespaces: readonly Name[]
): Promise<Record<Name, number>> {
  console.log('Starting an agent …\n')
  folder = mkdtempSync(join(tmpdir(), 'proconsul-config-'))
  mkdirSync(join(folder, 'shop'))
  const free = await freePorts<Name | 'http' | 'server' | 'gossip'>('http', 'server', 'gossip', ...namespaces)
  const ports = `http = ${free.http}, server = ${free.server}, serf_lan = ${free.gossip}, serf_wan = -1, dns = -1, grpc = -1, grpc_tls = -1`
  const listeners = namespaces
    .map((name) => `  { namespace = "${name}", http = "${host}:${free[name]}" },\n`)
    .join('')
  const guard = listeners && `namespace_listeners = [\n${listeners}]\nstrict_namespaces = true\n`
  if (guard) console.log(guard)
  address = `${host}:${free.http}`
  start(['agent', '-dev', `-bind=${host}`, `-hcl=${guard}ports { ${ports} }`])
  await untilHealthy(new ApiClient({ address: `http://${address}/ns/default` }), 'consul', 1)
  return free
}

/** The instances know nothing of namespaces. Only their port differs. */
export async function startShop(port?: number): Promise<Shop> {
  const api = new ApiClient({ address: port ? `${host}:${port}` : address })
  const settings = new Set<number>()
  for (const id of instances)
    runInstance(api, id, settings).catch((error: Error) => ending ?? console.error(`${id}: ${error.message}`))
  const shop = { settings, untilHealthy: () => untilHealthy(api, 'shop', instances.length) }
  await shop.untilHealthy()
  return shop
}

/** Changes the file in `./shop`. */
export function setConnections(connections: number): void {
  writeFileSync(
    join(folder as string, 'shop/pool.json'),
    `${JSON.stringify({ connections }, undefined, 2)}\n`,
  )
}

export async function runCommand(line: string, expectedCode = 0): Promise<void> {
  console.log(`$ proconsul ${line}`)
  const [code] = await once(start(line.split(' '), console.log).process, 'close')
  if (code !== expectedCode) throw new Error(`${line} exited with ${code} instead of ${expectedCode}`)
  console.log(`Exit code ${code}.\n`)
}

export function endShopStory(): Promise<void> {
  ending ??= endPrograms(programs, 'SIGKILL').then(() => {
    if (folder) rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  })
  return ending
}
