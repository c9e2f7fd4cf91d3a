/** What a host can lack when its agent starts, and what the agents then do. */
import { globSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { MockEngine } from '../../features/docker/mock-engine.ts'
import { gateway, net, type BootHost } from './site.ts'

/**
 * `recovers`: alone, without an exit. `exits`: with its cause, and works after its supervisor's restart.
 * `reports`: runs on with a condition, until an operator restarts it. `stays wrong`: the same without a condition.
 */
export type Outcome = 'recovers' | 'exits' | 'reports' | 'stays wrong'

type Step = (host: BootHost) => unknown

export interface LatePart {
  readonly name: string
  readonly settings?: Record<string, unknown>
  /** Runs before the first, healthy start. */
  readonly prepare?: Step
  readonly cleanUp?: Step
  /** Runs on both hosts while their agents are down. */
  readonly remove: Step
  readonly arrive: Step
  /** The client agent leaves instead of losing power, so that it needs its join address. */
  readonly leaves?: boolean
  /** Where the client agent must answer DNS. */
  readonly dnsAt?: string
  /** Further services that the client agent must have. */
  readonly services?: readonly string[]
  /** What our agents log before the part arrives. */
  readonly cause: RegExp
  readonly proconsul: Outcome
  /** The code of our condition, with the outcome `reports`. */
  readonly condition?: string
  /** Undefined if the row cannot run with Consul. */
  readonly consul?: Outcome
}

const noAddress = {
  remove: (host: BootHost) => host.setAddress(undefined),
  arrive: (host: BootHost) => host.setAddress(host.address),
}
const noCarrier = {
  remove: (host: BootHost) => host.setCarrier(false),
  arrive: (host: BootHost) => host.setCarrier(true),
}
const waiting = /waiting for an address/
const onEth0 = { bind_addr: '{{ GetInterfaceIP "eth0" }}' }

const bridge = '172.17.0.1'
const addBridge = `ip link add docker0 type bridge; ip address add ${bridge}/16 dev docker0; ip link set docker0 up`
const addContainer = `ip link add veth0 master docker0 up type veth peer name veth1; ip link set veth1 up
  until ip link show docker0 | grep -q 'state UP'; do sleep 0.1; done`
const removeContainer = `ip link del veth0; until ip link show docker0 | grep -q 'state DOWN'; do sleep 0.1; done`
const withContainer = (host: BootHost) => host.run(`${addBridge}; ${addContainer}`)
const servingContainers = {
  settings: { ...onEth0, client_addr: '127.0.0.1 {{ GetInterfaceIP "docker0" }}' },
  prepare: withContainer,
  dnsAt: bridge,
}

const engines = new WeakMap<BootHost, MockEngine>()
const moveCertificate = (from: string, to: string) => (host: BootHost) => {
  const file = join(host.folder, `../tls/${host.name}.pem`)
  renameSync(file + from, file + to)
}

/** Go reads the time without the C library, so libfaketime cannot change Consul's. */
function wrongClock(offset: string): Pick<LatePart, 'remove' | 'arrive'> {
  return {
    remove(host) {
      const [library] = globSync('/usr/lib/*/faketime/libfaketimeMT.so.1')
      if (library === undefined) throw new Error('libfaketime is missing: install it from Debian')
      host.environment = {
        LD_PRELOAD: library,
        FAKETIME_TIMESTAMP_FILE: host.write('time', offset),
        FAKETIME_CACHE_DURATION: '1',
        FAKETIME_DONT_FAKE_MONOTONIC: '1',
        FAKETIME_DISABLE_SHM: '1',
        NO_FAKE_STAT: '1',
      }
    },
    arrive: (host) => host.write('time', '+0'),
  }
}

export const lateMs = 20_000

export const lateParts: readonly LatePart[] = [
  { name: 'the address', ...noAddress, cause: waiting, proconsul: 'recovers', consul: 'exits' },
  {
    // Beside a bridge, Consul never starts without `bind_addr`.
    name: 'the address, while containers run',
    prepare: withContainer,
    ...noAddress,
    cause: waiting,
    proconsul: 'recovers',
  },
  {
    name: 'the address in bind_addr',
    settings: { bind_addr: 'OWN' },
    ...noAddress,
    cause: /cannot listen on .* address not available/,
    proconsul: 'exits',
    consul: 'exits',
  },
  {
    name: 'the address that a template selects, beside an idle bridge',
    settings: { bind_addr: '{{ GetPrivateIP }}' },
    prepare: (host) => host.run(`${addBridge}; ${addContainer}; ${removeContainer}`),
    ...noAddress,
    cause: /matches no address on this host, except that of the container bridge docker0/,
    proconsul: 'exits',
    consul: 'stays wrong',
  },
  { name: 'the carrier', ...noCarrier, cause: waiting, proconsul: 'recovers', consul: 'recovers' },
  {
    name: 'the carrier of the interface in a template',
    settings: onEth0,
    ...noCarrier,
    cause: /could not join/,
    proconsul: 'recovers',
    consul: 'recovers',
  },
  {
    name: "the carrier of Docker's bridge",
    ...servingContainers,
    remove: (host) => host.run(removeContainer),
    arrive: (host) => host.run(addContainer),
    cause: /172\.17\.0\.1/,
    proconsul: 'recovers',
    consul: 'recovers',
  },
  {
    name: 'the default route',
    remove: (host) => host.run('ip route del default'),
    arrive: (host) => host.run(`ip route add default via ${gateway}`),
    cause: /agent running/,
    proconsul: 'recovers',
    consul: 'recovers',
  },
  {
    name: 'the default route, by which a template chooses',
    settings: { bind_addr: '{{ GetPrivateIP }}' },
    prepare: withContainer,
    remove: (host) => host.run('ip route del default'),
    arrive: (host) => host.run(`ip route add default via ${gateway}`),
    cause: /agent running/,
    proconsul: 'reports',
    condition: 'host-changed',
    consul: 'stays wrong',
  },
  {
    name: 'the resolver',
    leaves: true,
    remove: (host) => host.setResolver(undefined),
    arrive: (host) => host.setResolver(gateway),
    cause: /could not join.*server\.test/,
    proconsul: 'recovers',
    consul: 'recovers',
  },
  {
    name: "Docker's daemon, which has the containers",
    settings: { docker: { register: true } },
    async prepare(host) {
      const engine = new MockEngine(join(host.folder, 'docker.sock'))
      engines.set(host, engine)
      const labels = { SERVICE_NAME: `${host.name}-container` }
      engine.set('a', { labels, ports: { '80/tcp': ['0.0.0.0:8080'] } })
      host.environment = { DOCKER_HOST: `unix://${engine.socketPath}` }
      await engine.start()
    },
    cleanUp: (host) => engines.get(host)?.stop(),
    services: ['client-container'],
    remove: (host) => engines.get(host)?.stop(),
    arrive: (host) => engines.get(host)?.start(),
    cause: /docker\.sock/,
    proconsul: 'recovers',
  },
  {
    name: "Docker's daemon, which creates the bridge",
    ...servingContainers,
    remove: (host) => host.run('ip link del veth0; ip link del docker0'),
    arrive: withContainer,
    cause: /client_addr: {{ GetInterfaceIP "docker0" }} selects no address/,
    proconsul: 'reports',
    condition: 'host-changed',
    consul: 'stays wrong',
  },
  {
    name: "the host's real name",
    remove: (host) => host.run('hostname localhost'),
    arrive: (host) => host.run(`hostname ${host.name}`),
    cause: /waiting for the host's name/,
    proconsul: 'recovers',
    consul: 'stays wrong',
  },
  {
    name: "the host's real name, instead of that of its image",
    remove: (host) => host.run(`hostname image-${host.name}`),
    arrive: (host) => host.run(`hostname ${host.name}`),
    cause: /Node name: image-/,
    proconsul: 'reports',
    condition: 'host-changed',
    consul: 'stays wrong',
  },
  {
    name: 'the certificate files',
    remove: moveCertificate('', '.late'),
    arrive: moveCertificate('.late', ''),
    cause: /cert_file ".*" cannot be read: the file does not exist/,
    proconsul: 'exits',
    consul: 'exits',
  },
  {
    name: 'the time at which the certificates become valid',
    remove: (host) => host.issueCertificate({ startDays: (lateMs + 10_000) / 86_400_000 }),
    arrive: () => {},
    cause: /is not valid before .* check the clock of this host/,
    proconsul: 'recovers',
    consul: 'recovers',
  },
  {
    name: 'the right time, on a clock that is years behind',
    ...wrongClock('-5y'),
    cause: /is not valid before .* check the clock of this host/,
    proconsul: 'recovers',
  },
  {
    name: 'the right time, on a clock that is a year ahead',
    ...wrongClock('+1y'),
    cause: /expired on/,
    proconsul: 'recovers',
  },
  {
    name: 'a new lease, with another address',
    remove: () => {},
    arrive: (host) => (host.name === 'client' ? host.setAddress(`${net}.102`) : undefined),
    cause: /agent running/,
    proconsul: 'reports',
    condition: 'address-lost',
    consul: 'stays wrong',
  },
  {
    name: 'a new lease, with another address for the server',
    remove: () => {},
    arrive: (host) => (host.name === 'server' ? host.setAddress(`${net}.101`) : undefined),
    cause: /agent running/,
    proconsul: 'reports',
    condition: 'address-lost',
    consul: 'stays wrong',
  },
]
