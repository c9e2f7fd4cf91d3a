/** Hosts that can lack any part of their set-up, on a switch with a name server. All of it is inside an `IsolatedHost`. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ApiClient } from '../../../src/api/client/client.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { IsolatedHost } from '../isolated-host.ts'
import { Folder, need, type Program } from '../program.ts'

export type Product = 'proconsul' | 'consul'

export const net = '10.79.0'
export const gateway = `${net}.254`
/** As `RestartSec` in the Debian package's unit. */
const restartDelayMs = 3_000

export class Site {
  readonly product: Product
  readonly switch = new IsolatedHost()
  readonly folder = new Folder()
  readonly authority = new OpensslAuthority(join(this.folder.path, 'tls'))
  readonly hosts: BootHost[] = []

  constructor(product: Product) {
    this.product = product
  }

  /** The name server knows each host as `NAME.test`, and itself as `db.test`. */
  async open(names: readonly string[]): Promise<BootHost[]> {
    await this.switch.ready()
    await this.run(
      `ip link add switch type bridge; ip address add ${gateway}/24 dev switch; ip link set switch up`,
    )
    this.hosts.push(...names.map((name, at) => new BootHost(this, name, `${net}.${at + 1}`)))
    const options =
      '--keep-in-foreground --conf-file=/dev/null --no-resolv --no-hosts --pid-file --local=/test/'
    this.switch.start('dnsmasq', [...options.split(' '), '--user=root', `--addn-hosts=${this.#writeNames()}`])
    for (const host of this.hosts) await host.build()
    return this.hosts
  }

  #writeNames(): string {
    const all = [...this.hosts, { name: 'db', address: gateway }]
    return this.folder.write('names', all.map(({ name, address }) => `${address} ${name}.test\n`).join(''))
  }

  /** As a DHCP server does with a new lease. */
  async updateNames(): Promise<void> {
    this.#writeNames()
    await this.run('pkill -HUP --oldest dnsmasq')
  }

  run(script: string): Promise<string> {
    return this.switch.run('sh', '-ec', script)
  }

  get logs(): string {
    return this.hosts.map(({ name, log }) => `===== ${name}\n${log}`).join('\n')
  }

  async close(): Promise<void> {
    for (const host of this.hosts) host.stopSupervising()
    await this.switch.stop()
    this.folder.remove()
  }
}

/** A network namespace with its own host name and resolver, and an agent under a supervisor. */
export class BootHost {
  readonly name: string
  readonly folder: string
  readonly api: ApiClient
  address: string
  /** Further variables for the next start. */
  environment: Record<string, string> = {}
  /** How often the agent has ended by itself since the last `boot`. */
  exits = 0
  readonly #site: Site
  #runs: Program[] = []
  #isSupervised = false
  #restart: NodeJS.Timeout | undefined

  constructor(site: Site, name: string, address: string) {
    this.#site = site
    this.name = name
    this.address = address
    this.folder = join(site.folder.path, name)
    this.api = new ApiClient({ address: `unix://${this.folder}/http.sock` })
  }

  async build(): Promise<void> {
    const { name } = this
    mkdirSync(this.folder)
    await this.#site.run(`
      ip netns add ${name}
      touch /run/uts-${name}
      unshare --uts=/run/uts-${name} hostname ${name}
      ip link add to-${name} type veth peer name eth0 netns ${name}
      ip link set to-${name} master switch up
      ip -n ${name} link set lo up
      ip -n ${name} link set eth0 up`)
    await this.setAddress(this.address)
    this.setResolver(gateway)
  }

  /** Runs a shell script on this host. */
  run(script: string): Promise<string> {
    return this.#site.switch.run('ip', ...this.#inside('sh', '-ec', script))
  }

  #inside(...command: string[]): string[] {
    return ['netns', 'exec', this.name, 'nsenter', `--uts=/run/uts-${this.name}`, ...command]
  }

  /** The default route comes and goes with the address. */
  async setAddress(address: string | undefined): Promise<void> {
    if (address && address !== this.address) {
      this.address = address
      await this.#site.updateNames()
    }
    const adding = `ip address add ${address}/24 dev eth0; ip route add default via ${gateway}`
    await this.run(`ip -4 address flush dev eth0; ${address ? adding : ''}`)
  }

  async setCarrier(isOn: boolean): Promise<void> {
    await this.#site.run(`ip link set to-${this.name} ${isOn ? 'up' : 'down'}`)
    // The kernel reports a change of carrier up to a second later.
    await this.run(`until ip link show eth0 | grep -q 'state ${isOn ? 'UP' : '[DL]'}'; do sleep 0.1; done`)
  }

  setResolver(address: string | undefined): void {
    this.write('resolv.conf', address ? `nameserver ${address}\n` : '')
  }

  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text)
    return join(this.folder, name)
  }

  /** With mutual TLS, and without `node_name` and `bind_addr`. */
  configure(settings: Record<string, unknown>): void {
    const { cert, key } = this.issueCertificate()
    const all = {
      data_dir: join(this.folder, 'data'),
      addresses: { http: `unix://${this.folder}/http.sock` },
      disable_update_check: true,
      performance: { raft_multiplier: 1 },
      ca_file: this.#site.authority.file,
      cert_file: cert,
      key_file: key,
      verify_incoming_rpc: true,
      verify_outgoing: true,
      verify_server_hostname: true,
      ...settings,
    }
    this.write('agent.json', JSON.stringify(all))
  }

  issueCertificate(wishes: { startDays?: number } = {}): { cert: string; key: string } {
    const role = this.name.startsWith('server') ? 'server' : 'client'
    return this.#site.authority.issue(this.name, { names: `DNS:${role}.dc1.consul`, ...wishes })
  }

  /** Starts the agent, and again whenever it ends. */
  boot(): void {
    this.#isSupervised = true
    this.#runs = []
    this.exits = 0
    this.#start()
  }

  #start(): void {
    const variables = Object.entries(this.environment).map(([name, value]) => `${name}=${value}`)
    const script = `
      mount --bind ${this.folder}/resolv.conf /etc/resolv.conf
      sh -c 'echo $$ >${this.folder}/pid; exec env "$@"' sh "$@" || echo "exit code $?"`
    const agent = [need(this.#site.product), 'agent', `-config-file=${this.folder}/agent.json`]
    const run = this.#site.switch.start('ip', this.#inside('sh', '-ec', script, 'sh', ...variables, ...agent))
    this.#runs.push(run)
    void run.ended.then(() => {
      if (!this.#isSupervised) return
      this.exits += 1
      this.#restart = setTimeout(() => this.#start(), restartDelayMs)
    })
  }

  stopSupervising(): void {
    this.#isSupervised = false
    clearTimeout(this.#restart)
  }

  async signal(name: string): Promise<void> {
    await this.#site.run(`kill -${name} $(cat ${this.folder}/pid) || true`)
  }

  /** Resolves when the agent has ended. */
  async stop(signal = 'KILL'): Promise<void> {
    this.stopSupervising()
    await this.signal(signal)
    await this.#runs.at(-1)?.ended
  }

  /** All that the agent has written since the last `boot`. */
  get log(): string {
    return this.#runs.map(({ output }) => output).join('')
  }

  async ask<T>(method: string, path: string, body?: object | string): Promise<T> {
    const sent = body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }
    const reply = await this.api.request(method, path, sent)
    const text = reply.body.toString()
    if (reply.status !== 200) throw new Error(`${this.name}: ${method} ${path}: ${reply.status} ${text}`)
    return (text && JSON.parse(text)) as T
  }

  /** The answer of this host's agent, at one of its addresses. */
  async dig(name: string, at = '127.0.0.1'): Promise<string> {
    return (await this.run(`${need('dig')} @${at} -p 8600 +short +tries=1 +time=2 ${name}`)).trim()
  }
}
