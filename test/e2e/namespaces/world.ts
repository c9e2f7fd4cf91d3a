/** Requests and expectations that the tests of namespaces share. */
import { expect } from 'vitest'
import type { AgentProcess } from '../../support/agent-process.ts'
import { DnsClient, type TypeName } from '../../support/dns-client.ts'
import { eventually } from '../../support/eventually.ts'

/** `send(agent, 'PUT /v1/kv/a', 'x')`. It follows no redirect. */
export async function send(
  { host }: Pick<AgentProcess, 'host'>,
  line: string,
  body?: unknown,
  headers: Record<string, string> = {},
) {
  const [method = '', target = ''] = line.split(' ')
  const sent = typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body)
  const reply = await fetch(`http://${host}:8500${target}`, {
    method,
    headers,
    body: sent as string,
    redirect: 'manual',
  })
  const bytes = Buffer.from(await reply.arrayBuffer())
  const text = bytes.toString()
  const header = (name: string) => reply.headers.get(name) ?? undefined
  return {
    status: reply.status,
    bytes,
    text,
    header,
    json: header('content-type') === 'application/json' ? JSON.parse(text) : undefined,
    code: header('x-proconsul-error'),
    namespace: header('x-proconsul-namespace'),
    index: Number(header('x-consul-index')),
  }
}

export const unknown = { status: 400, code: 'namespace.unknown' }
export const unsupported = { status: 400, code: 'namespace.unsupported' }

export async function create(agent: AgentProcess, ...names: string[]) {
  for (const Name of names) await eventually(`${Name} is created`, () => agent.put('/v1/namespace', { Name }))
}

export const becomes = (look: () => Promise<unknown>, expected: unknown) =>
  eventually(JSON.stringify(expected), async () => (expect(await look()).toEqual(expected), true))

export const web = (Address: string) => ({
  Name: 'web',
  Address,
  Port: 80,
  Check: { TTL: '1h', Status: 'passing' },
})

/** The addresses of `web` that get traffic, for each of these namespaces. */
export function serving(agent: AgentProcess, names: readonly string[]) {
  const list = (name: string) =>
    agent.get<{ Service: { Address: string } }[]>(`/ns/${name}/v1/health/service/web?passing`)
  return Promise.all(
    names.map(async (name) => (await list(name)).map(({ Service }) => Service.Address).join()),
  )
}

export async function dig({ host }: Pick<AgentProcess, 'host'>, name: string, type: TypeName = 'A') {
  const { code, answers } = await new DnsClient(host).ask({ name, type })
  return { 2: 'SERVFAIL', 3: 'NXDOMAIN' }[code] ?? answers.map(({ data }) => data).join()
}

export async function conditionsOf(agent: AgentProcess) {
  return JSON.stringify((await agent.get<{ Stats: object }>('/v1/agent/self')).Stats)
}
