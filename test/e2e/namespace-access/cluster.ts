/** A server and a client agent with ACLs, and the namespaces `dev` and `prod`. The client's token is a node identity. */
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually, statusError } from '../../support/eventually.ts'

export const root = randomUUID()

export interface Sent {
  readonly body?: object | string | undefined
  readonly token?: string
  readonly headers?: Readonly<Record<string, string>>
}

export interface Answer {
  readonly status: number
  readonly text: string
}

export function open(
  agent: AgentProcess,
  line: string,
  { body, token = root, headers }: Sent = {},
): ReturnType<AgentProcess['api']['open']> {
  const [method = '', path = '', query = ''] = line.split(/[ ?]/)
  const text = typeof body === 'object' ? JSON.stringify(body) : body
  return agent.api.open(method, path, {
    query,
    headers: { ...headers, 'x-consul-token': token },
    ...(text && { body: text }),
  })
}

/** Reads a stream only until it has sent the current state. */
export async function send(agent: AgentProcess, line: string, sent?: Sent): Promise<Answer> {
  const { status, body } = await open(agent, line, sent)
  let text = ''
  for await (const chunk of body) if (/^(event: ?ready|\{"confirm")/m.test((text += String(chunk)))) break
  return { status, text }
}

/** Throws unless the status is 200. */
export async function must(
  agent: AgentProcess,
  line: string,
  body?: Sent['body'],
  token: string = root,
): Promise<string> {
  const { status, text } = await send(agent, line, { body, token })
  if (status !== 200) throw statusError(status, `${agent.name}: ${line}: ${status} ${text}`)
  return text
}

export const aclFlag = (tokens: string, more = ''): string =>
  `-hcl=primary_datacenter = "dc1" acl { enabled = true default_policy = "deny" ${more} tokens { ${tokens} } }`

export class AccessCluster {
  readonly server: AgentProcess
  readonly client: AgentProcess
  readonly hostToken = randomUUID()
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-namespace-access-'))

  constructor(net: string, flags: Partial<Record<'server' | 'client', readonly string[]>> = {}) {
    this.server = new AgentProcess(`${net}.1`, 'server', [
      '-dev',
      aclFlag(`initial_management = "${root}" agent = "${root}"`),
      ...(flags.server ?? []),
    ])
    this.client = new AgentProcess(`${net}.2`, 'web-1', [
      `-data-dir=${this.#folder}`,
      `-join=${net}.1`,
      aclFlag(`agent = "${this.hostToken}"`, 'token_ttl = "1s"'),
      ...(flags.client ?? []),
    ])
  }

  async start(): Promise<void> {
    const { server, client } = this
    await server.start()
    for (const Name of ['dev', 'prod'])
      await eventually('the namespace is created', () => must(server, 'PUT /v1/namespace', { Name }))
    const NodeIdentities = [{ NodeName: client.name, Datacenter: 'dc1' }]
    await must(server, 'PUT /v1/acl/token', { SecretID: this.hostToken, NodeIdentities })
    await client.start()
    await eventually('the client has joined', async () =>
      (await must(client, 'GET /v1/health/node/web-1')).includes('serfHealth'),
    )
  }

  /** Returns the secret. */
  async tokenFor(policy: string, SecretID: string = randomUUID()): Promise<string> {
    await must(this.server, 'PUT /v1/acl/token', { SecretID, Policies: [{ Name: policy }] })
    return SecretID
  }

  async tokenWith(Rules: string, secret?: string): Promise<string> {
    const Name = randomUUID()
    await must(this.server, 'PUT /v1/acl/policy', { Name, Rules })
    return this.tokenFor(Name, secret)
  }

  async stop(): Promise<void> {
    await Promise.all([this.server.kill(), this.client.kill()])
    rmSync(this.#folder, { recursive: true })
  }
}
