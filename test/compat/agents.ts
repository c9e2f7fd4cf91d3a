/** Real Consul and ours, side by side: one server each, in memory, with the same name. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ApiClient, type ApiResponse } from '../../src/api/client/client.ts'
import { eventually } from '../support/eventually.ts'
import { Http2Client } from '../support/http2-client.ts'
import { httpsSettings } from '../support/https-settings.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Program } from '../interop/program.ts'
import type { Case } from './case.ts'
import { responseFault } from './described.ts'
import { pictureOf, type Picture } from './picture.ts'

export type Product = 'consul' | 'proconsul'

export const hosts = { consul: `${await claimNet()}.1`, proconsul: `${await claimNet()}.1` } as const

export const management = '11111111-2222-3333-4444-555555555555'

export const withAccessControl: readonly string[] = [
  `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${management}" agent = "${management}" default = "${management}" } }`,
]

export const withThreads: readonly string[] = ['-hcl=performance { http_threads = 2 }']

/** How the cases are sent. */
export interface Manner {
  readonly usesTls?: boolean
  readonly usesHttp2?: boolean
  /** Reads that a thread can repeat. The second answer counts. */
  readonly readsTwice?: boolean
}

const repeatable = /^\/v1\/(kv|health|catalog|session)\/(?!.*\bindex=)/

interface Self {
  readonly Config: { readonly Version: string }
}

interface Place {
  readonly host: string
  /** The address of its server. */
  readonly server?: string
  readonly flags: readonly string[]
}

const server = (product: Product): Place => ({ host: hosts[product], flags: ['-dev', '-node=server-1'] })

/** A client agent of Consul, with servers of either product. */
export function clientOf(servers: Product, dataDir: string, settings: readonly string[] = []): Agent {
  const host = hosts[servers].replace(/1$/, '2')
  const flags = [
    `-data-dir=${dataDir}`,
    '-node=client-1',
    `-retry-join=${hosts[servers]}`,
    '-retry-interval=1s',
  ]
  return new Agent('consul', settings, { host, server: hosts[servers], flags })
}

export class Agent {
  readonly host: string
  readonly #program: Program
  readonly #api: ApiClient | Http2Client
  readonly #manner: Manner
  /** Responses that differ from the API description. Undefined for Consul. */
  readonly #undescribed: Set<string> | undefined
  /** Of the certificate. */
  readonly #folder: string | undefined
  readonly #answers = new Map<string, ApiResponse>()
  /** What only this agent has, with the words that stand for it. */
  readonly #known = new Map<string, string>()

  /** A server in memory, unless `place` is that of a client. */
  constructor(
    product: Product,
    settings: readonly string[] = [],
    place: Place = server(product),
    manner: Manner = {},
  ) {
    this.host = place.host
    const addresses = [`-bind=${place.host}`, `-client=${place.host}`]
    const offline = product === 'consul' ? ['-hcl=disable_update_check = true'] : []
    this.#manner = manner
    this.#undescribed = product === 'proconsul' ? new Set() : undefined
    this.#folder = manner.usesTls ? mkdtempSync(join(tmpdir(), 'proconsul-compat-')) : undefined
    const https = this.#folder === undefined ? undefined : httpsSettings(this.host, this.#folder)
    const flags = [...addresses, ...place.flags, ...settings, ...(https ? [`-hcl=${https.hcl}`] : [])]
    this.#program = new Program(product, ['agent', ...offline, ...flags])
    this.#api = manner.usesHttp2
      ? new Http2Client(`https://${this.host}:8501`, { ca: https?.ca })
      : new ApiClient(
          https
            ? { address: `https://${this.host}:8501`, tls: { ca: https.ca } }
            : { address: `http://${this.host}:8500` },
        )
    this.#known.set(this.host, 'HOST')
    if (place.server !== undefined) this.#known.set(place.server, 'SERVER')
  }

  /** Resolves with the release of Consul that it is, or claims to be, once the cluster knows of it and its health. */
  async ready(server = 'server-1'): Promise<string> {
    await this.#program.ready(async () => {
      const { body } = await this.#api.request('GET', '/v1/health/service/consul', { query: 'passing' })
      // Client agents of Consul 1.8 deny everything until they know that their servers have the new access control.
      return body.includes(server) && (await this.#api.request('GET', '/v1/agent/self')).status === 200
    })
    const { body } = await this.#api.request('GET', '/v1/agent/self')
    const { Version: release } = (JSON.parse(body.toString()) as Self).Config
    this.#known.set(release, 'VERSION')
    return release
  }

  /** Undefined for what is only waited for. */
  async ask(asked: Case): Promise<Picture | undefined> {
    const { until, line } = asked
    if (until !== undefined) {
      await eventually(line, async () => {
        const { body } = await this.send(asked)
        return body.includes(until) || body.includes('not a recognized HTTP API endpoint')
      })
      return undefined
    }
    if (this.#manner.readsTwice && asked.method === 'GET' && repeatable.test(asked.target))
      await this.send(asked)
    const response = await this.send(asked)
    return pictureOf(response, asked, this.#known)
  }

  get output(): string {
    return this.#program.output
  }

  /** Rejects if any response differed from the API description. */
  async stop(): Promise<void> {
    if (this.#api instanceof Http2Client) this.#api.close()
    await this.#program.stop()
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true })
    const faults = [...(this.#undescribed ?? [])].slice(0, 20).join('\n')
    if (faults) throw new Error(`correct scripts/api/, then: npm run generate:\n${faults}`)
  }

  async send({ method, target, body, header, name }: Case): Promise<ApiResponse> {
    const response = await this.#api.request(method, this.#filled(target), {
      ...((body !== '' || method === 'PUT' || method === 'POST') && { body: this.#filled(body) }),
      ...(header && { headers: { [header[0]]: this.#filled(header[1]) } }),
    })
    const fault = this.#undescribed && responseFault(method, this.#filled(target), response)
    if (fault) this.#undescribed?.add(`${method} ${target}: ${fault}`)
    if (name !== undefined) this.#answers.set(name, response)
    return response
  }

  /** `{first.ModifyIndex}` is that member, or that header, of the answer named `first`; `absent` without one. */
  #filled(text: string): string {
    return text
      .replaceAll('{HOST}', this.host)
      .replace(/\{(\w+)\.([\w-]+)\}/g, (_, name: string, member: string) => {
        const response = this.#answers.get(name)
        const value = response && (response.headers[member.toLowerCase()] ?? memberOf(response, member))
        if (/^[\da-f-]{36}$/.test(String(value))) this.#known.set(String(value), `{${name}.${member}}`)
        return String(value ?? 'absent')
      })
  }
}

/** The first of that name, however deep. */
function memberOf({ body }: ApiResponse, member: string): string | undefined {
  const found = new RegExp(`"${member}": ?("[^"]*"|[^,}\\s]+)`).exec(body.toString())?.[1]
  return found?.replaceAll('"', '')
}
