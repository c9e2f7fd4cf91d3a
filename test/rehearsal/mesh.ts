/** In each datacenter, `web` and `db` with Envoy sidecars, a mesh gateway, and a terminating gateway to `bank`, which needs a certificate. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { Server } from 'node:net'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { call, httpApplication } from '../interop/mesh/envoy-mesh.ts'
import { EnvoyProcess } from '../support/envoy.ts'
import { eventually } from '../support/eventually.ts'
import { OpensslAuthority, type Pair } from '../support/openssl.ts'
import type { Federation, Site } from './federation.ts'

const ports = {
  'web to db': 9001,
  'web to remote db': 9002,
  'web to bank': 9003,
  'db to web': 9004,
  'db to bank': 9005,
}
type Path = keyof typeof ports
const allowed = ['web to db', 'web to remote db', 'web to bank'] as const

/** One instance of each proxy. */
interface Deployment {
  readonly site: Site
  readonly address: string
  readonly ids: readonly string[]
  readonly envoys: readonly EnvoyProcess[]
}

async function callAt(host: string | undefined, path: Path): Promise<string> {
  const { status, body } = await call({ host, port: ports[path], signal: AbortSignal.timeout(20_000) })
  if (status !== 200) throw new Error(`${status} ${body}`)
  return body
}

/** Waits until `web` has replaced its connections to the other datacenter, which may lead through a drained gateway. */
async function replacedTunnels({ site, envoys: [web] }: Deployment): Promise<void> {
  const count = async (name: string): Promise<number> => {
    const line = new RegExp(
      `^cluster\\.db\\.default\\.(?!${site.name})\\S+\\.upstream_cx_${name}: (\\d+)`,
      'm',
    )
    return Number((await web?.admin(`/stats?filter=upstream_cx_${name}`))?.match(line)?.[1])
  }
  const opened = await count('total')
  await eventually('the connections are replaced', async () => (await count('destroy')) >= opened)
}

export class Mesh {
  readonly bankAuthority: OpensslAuthority
  readonly gatewayFiles: Pair
  /** For the next deployment, by service. */
  tokens: Readonly<Record<string, string>> = {}
  /** With it, the next deployment reaches its agents over TLS. */
  caFileOf: ((site: Site) => string) | undefined
  readonly #federation: Federation
  readonly #applications: Server[] = []
  readonly #envoys: EnvoyProcess[] = []
  #current: readonly Deployment[] = []
  #lastAddress = 100

  constructor(federation: Federation) {
    this.#federation = federation
    this.bankAuthority = new OpensslAuthority(join(federation.folder, 'bank'))
    this.gatewayFiles = this.bankAuthority.issue('gateway', { days: 300 })
  }

  /** Starts the calls too, except `db to bank`, which no intention covers. */
  async start(): Promise<void> {
    const { sites, probes, net } = this.#federation
    await this.#startApplications()
    await this.#writeEntries()
    const bank = { Node: 'outside', Address: `${net}.1`, Service: { Service: 'bank', Port: 8443 } }
    for (const { client } of sites) await client.ask('PUT /v1/catalog/register', bank)
    await this.deploy()
    for (const site of sites) {
      for (const path of allowed)
        probes.require(`call from ${path} in ${site.name}`, () => this.call(site, path))
      await eventually('an intention denies the call', async () =>
        (await this.call(site, 'db to web').catch(String)).includes('403 RBAC'),
      )
      probes.forbid(`call from db to web in ${site.name}`, () => this.call(site, 'db to web'))
    }
  }

  call(site: Site, path: Path): Promise<string> {
    return callAt(this.#current.find((each) => each.site === site)?.address, path)
  }

  /** Waits until calls without an intention have this outcome, which they must then keep. */
  async expectDefault(policy: 'allow' | 'deny'): Promise<void> {
    const { sites, probes } = this.#federation
    for (const site of sites) {
      const attempt = (): Promise<string> => this.call(site, 'db to bank')
      await eventually(`the default is ${policy}`, async () => {
        const outcome = await attempt().then(() => 'allow', String)
        return outcome.includes(policy === 'allow' ? 'allow' : '403 RBAC')
      })
      probes[policy === 'allow' ? 'require' : 'forbid'](`call without an intention in ${site.name}`, attempt)
    }
  }

  /** Replaces all proxies as a scheduler would: starts new ones, moves the traffic, and drains the old ones. */
  async deploy(): Promise<void> {
    const { sites, probes } = this.#federation
    const [old, fresh] = [this.#current, await Promise.all(sites.map((site) => this.#launch(site)))]
    await this.#report(fresh, 'pass')
    for (const { address } of fresh)
      for (const path of allowed) await eventually(`${path} works at ${address}`, () => callAt(address, path))
    this.#current = fresh
    await probes.nextRound()
    await this.#report(old, 'fail')
    for (const { address } of old)
      await eventually(`${address} is drained`, async () => {
        const lines = (await this.#pages('/clusters')).split('\n')
        return !lines.some((line) => line.includes(`::${address}:`) && line.endsWith('health_flags::healthy'))
      })
    if (old.length > 0) await Promise.all(fresh.map(replacedTunnels))
    await probes.nextRound()
    for (const { site, ids, envoys } of old) {
      await Promise.all(envoys.map((envoy) => envoy.kill()))
      for (const id of ids) await site.client.ask(`PUT /v1/agent/service/deregister/${id}`)
    }
  }

  /** Runs a step, and waits until the proxies have replaced all their leaf certificates. */
  async renewing(step: () => Promise<unknown>, sites = this.#federation.sites): Promise<void> {
    const serials = async (): Promise<string[]> => {
      const chains = (await this.#pages('/certs', sites)).matchAll(/"serial_number": "(\w+)",[^}]*\/svc\//g)
      return [...chains].map(([, serial = '']) => serial)
    }
    const old = await serials()
    if (old.length === 0) throw new Error('Envoy shows no leaves')
    await step()
    await eventually('all leaves are new', async () => (await serials()).every((each) => !old.includes(each)))
  }

  async stop(): Promise<void> {
    await Promise.all(this.#envoys.map((envoy) => envoy.kill()))
    for (const application of this.#applications) application.close()
  }

  async #pages(target: string, sites = this.#federation.sites): Promise<string> {
    const envoys = this.#current.flatMap((each) => (sites.includes(each.site) ? each.envoys : []))
    return (await Promise.all(envoys.map((envoy) => envoy.admin(target)))).join('\n')
  }

  async #report(deployments: readonly Deployment[], status: 'pass' | 'fail'): Promise<void> {
    for (const { site, ids } of deployments)
      for (const id of ids) await site.client.ask(`PUT /v1/agent/check/${status}/service:${id}`)
  }

  /** The bank answers with the name in the gateway's certificate. */
  async #startApplications(): Promise<void> {
    const { cert, key } = this.bankAuthority.issue('bank', { names: 'DNS:bank.test' })
    const tls = {
      cert: readFileSync(cert),
      key: readFileSync(key),
      ca: this.bankAuthority.pem,
      requestCert: true,
    }
    const bank = createServer(tls, ({ socket }, response) =>
      response.setHeader('connection', 'close').end((socket as TLSSocket).getPeerCertificate().subject.CN),
    )
    const host = `${this.#federation.net}.1`
    this.#applications.push(bank.listen(8443, host), httpApplication('app').listen(8080, host))
    await Promise.all(this.#applications.map((each) => once(each, 'listening')))
  }

  async #writeEntries(): Promise<void> {
    const { primary, secondary } = this.#federation
    const { cert: CertFile, key: KeyFile } = this.gatewayFiles
    const bank = { Name: 'bank', SNI: 'bank.test', CAFile: this.bankAuthority.file, CertFile, KeyFile }
    const entries = [
      {
        Kind: 'proxy-defaults',
        Name: 'global',
        Config: { protocol: 'http' },
        MeshGateway: { Mode: 'local' },
      },
      { Kind: 'service-intentions', Name: 'db', Sources: [{ Name: 'web', Action: 'allow' }] },
      { Kind: 'service-intentions', Name: 'bank', Sources: [{ Name: 'web', Action: 'allow' }] },
      { Kind: 'service-intentions', Name: 'web', Sources: [{ Name: 'db', Action: 'deny' }] },
      { Kind: 'terminating-gateway', Name: 'exit', Services: [bank] },
    ]
    for (const entry of entries)
      await eventually('the entry is written', () => primary.client.ask('PUT /v1/config', entry))
    await eventually('the entries are replicated', () =>
      secondary.client.ask('GET /v1/config/terminating-gateway/exit'),
    )
  }

  #proxiesAt(address: string, site: Site): Readonly<Record<string, object>> {
    const { net, sites } = this.#federation
    const upstream = ([path, LocalBindPort]: [string, number]): object => ({
      DestinationName: path.split(' ').at(-1),
      Datacenter: path.includes('remote') ? sites.find((other) => other !== site)?.name : undefined,
      LocalBindAddress: address,
      LocalBindPort,
    })
    const sidecar = (name: string): object => ({
      Kind: 'connect-proxy',
      Name: `${name}-sidecar-proxy`,
      Proxy: {
        DestinationServiceName: name,
        LocalServiceAddress: `${net}.1`,
        LocalServicePort: 8080,
        Upstreams: Object.entries(ports)
          .filter(([path]) => path.startsWith(name))
          .map(upstream),
      },
    })
    return {
      web: sidecar('web'),
      db: sidecar('db'),
      gateway: { Kind: 'mesh-gateway' },
      exit: { Kind: 'terminating-gateway' },
    }
  }

  async #launch(site: Site): Promise<Deployment> {
    const number = ++this.#lastAddress
    const [address, agent] = [`${this.#federation.net}.${number}`, site.client.host]
    const grpc = this.caFileOf
      ? [`-grpc-addr=https://${agent}:8503`, `-grpc-ca-file=${this.caFileOf(site)}`]
      : [`-grpc-addr=${agent}:8502`]
    const [ids, envoys]: [string[], EnvoyProcess[]] = [[], []]
    for (const [at, [Name, fields]] of Object.entries(this.#proxiesAt(address, site)).entries()) {
      const [ID, token] = [`${Name}-${number}`, this.tokens[Name] ?? '']
      const service = { ID, Name, Address: address, Port: 21_000 + at, Check: { TTL: '1h' }, ...fields }
      await site.client.ask('PUT /v1/agent/service/register', service, token)
      const flags = [`-proxy-id=${ID}`, `-token=${token}`, ...grpc]
      const envoy = new EnvoyProcess({
        agent,
        admin: `${address}:${19_000 + at}`,
        flags,
        options: ['--disable-hot-restart'],
      })
      this.#envoys.push(envoy)
      envoys.push(envoy)
      ids.push(ID)
    }
    await Promise.all(envoys.map((envoy) => envoy.ready()))
    return { site, address, ids, envoys }
  }
}
