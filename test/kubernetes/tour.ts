/** The chart and the example, used as `docs/kubernetes.md` says. Runs inside `node.sh`, in its folder. The steps build on each other. */
import assert from 'node:assert/strict'
import { randomBytes, randomUUID } from 'node:crypto'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { packChart } from '../../scripts/package/chart.ts'
import { HttpClient } from '../../src/net/http/client.ts'
import type { Program } from '../interop/program.ts'
import { OpensslAuthority, type Pair } from '../support/openssl.ts'
import { repository } from './images.ts'
import { lookupMs, overKeptSockets, resolve, underLoad } from './load.ts'
import {
  addVolumes,
  addWebPod,
  apply,
  inPod,
  kubectl,
  namespace,
  run,
  secret,
  tlsFiles,
  until,
} from './node.ts'
import {
  machineAddress,
  nodeAddress,
  onMachine,
  podNetwork,
  startAgentOnMachine,
  startOnMachine,
} from './node.ts'

const read = (file: string): string => readFileSync(join(import.meta.dirname, '../..', file), 'utf8')
const manual = read('docs/kubernetes.md')
const chart = packChart('.')
const dnsAddress = '10.96.0.53'
const machineDns = `${machineAddress}:8600`
const [gossipKey, agentToken] = [randomBytes(32).toString('base64'), randomUUID()]
let firstToken = randomUUID()
const authority = new OpensslAuthority(join(process.cwd(), 'ca'))
const serverPair = authority.issue('server', { names: 'DNS:server.dc1.consul,DNS:proconsul.proconsul' })
const clientPair = authority.issue('client', { names: 'DNS:client.dc1.consul,DNS:proconsul.outside' })
const client = new HttpClient({ environment: {} })
/** The API of the servers. */
let api = ''
let machine: Program | undefined

async function ask(method: string, path: string, json?: object): Promise<string> {
  const request = { url: api + path, method, token: firstToken, json, timeoutMs: lookupMs }
  const { status, body } = await client.send(request)
  assert.equal(status, 200, `${method} ${path}: ${status} ${body.toString()}`)
  return body.toString()
}

function helm(verb: 'install' | 'upgrade', place: string, values: object): Promise<string> {
  const all = { image: { repository }, dns: { clusterIP: dnsAddress }, ...values }
  const flags = ['-n', place, '-f', '-', '--wait', '--timeout=10m']
  return run(['helm', verb, 'proconsul', chart, ...flags], JSON.stringify(all))
}

const secretsIn = (place: string): object[] => [
  secret(place, 'gossip', { key: `${gossipKey}\n` }),
  secret(place, 'first', { token: `${firstToken}\n` }),
  secret(place, 'agents', { token: agentToken }),
  secret(place, 'server-tls', tlsFiles(authority.pem, serverPair)),
  secret(place, 'client-tls', tlsFiles(authority.pem, clientPair)),
]

/** The settings of an agent on the machine, with the service `orders`. */
const ofMachine = ({ cert, key }: Pair, tokens: object = {}): object => ({
  encrypt: gossipKey,
  acl: { enabled: true, default_policy: 'deny', tokens: { default: agentToken, ...tokens } },
  tls: {
    defaults: { ca_file: authority.file, cert_file: cert, key_file: key },
    internal_rpc: { verify_incoming: true, verify_server_hostname: true },
  },
  service: { name: 'orders', port: 5000, tags: ['k8s-export'] },
})

async function createAgentToken(): Promise<void> {
  const Rules = /-name=k8s-agents -rules=- <<'END'\n(.*?)\nEND/s.exec(manual)?.[1]
  await ask('PUT', '/v1/acl/policy', { Name: 'k8s-agents', Rules })
  await ask('PUT', '/v1/acl/token', { SecretID: agentToken, Policies: [{ Name: 'k8s-agents' }] })
}

const finds = async (server: string, name: string, address: string): Promise<void> =>
  assert.ok((await resolve(server, name)).includes(address), `${name} lacks ${address}`)

const addressOf = (pod: string): Promise<string> =>
  kubectl(`get -n shop pod/${pod} -o jsonpath={.status.podIP}`)

async function machineFinds(pod: string): Promise<void> {
  const address = await addressOf(pod)
  await until(`the machine finds ${pod}`, () =>
    finds(machineDns, 'web-shop.service.consul', address).then(() => true),
  )
  assert.equal(await onMachine('curl', '-fsS', `http://${address}:8080/`), pod)
}

async function podFindsMachine(): Promise<void> {
  for (const url of ['http://orders/', 'http://orders.service.consul:5000/'])
    await until(
      `a pod calls ${url}`,
      async () => (await inPod('web-1', `curl -fsS -m 5 ${url}`)) === 'orders',
    )
}

/** Each request has a connection of its own, and so any server. */
const sendHeartbeats = (curl: string, origin: string): Promise<string> =>
  inPod(
    'web-1',
    `put() { curl -fsS -X PUT ${curl} "$@"; }
    put ${origin}/v1/agent/service/register -d '{"Name": "web", "ID": "web-1", "Check": {"TTL": "1h"}}'
    for _ in $(seq 30); do put ${origin}/v1/agent/check/pass/service:web-1; done`,
  )

const serverPods = (): Promise<string[]> =>
  kubectl('get -n proconsul pods -o jsonpath={.items[*].metadata.uid}').then((text) => text.split(' '))

const secrets = { gossipKey: 'gossip', firstToken: 'first', serverTls: 'server-tls' }
const sync = { node: 'k8s-prod', export_namespace: 'shop' }
const inside = {
  podNetworks: [podNetwork],
  servers: { antiAffinity: 'preferred' },
  sync,
  logins: true,
  plainHttp: true,
}
const withAgentToken = { ...inside, secrets: { ...secrets, agentToken: 'agents' } }

async function replacesServersUnnoticed(rollOut: () => Promise<unknown>): Promise<void> {
  const [before, pod] = [await serverPods(), await addressOf('web-1')]
  const lookups = {
    'stub domain': () => finds(nodeAddress, 'orders.service.consul', machineAddress),
    'DNS Service': () => finds(dnsAddress, 'web-shop.service.consul', pod),
    'DNS Service, kept sockets': overKeptSockets(dnsAddress, 'web-shop.service.consul'),
    'HTTP Service': async () =>
      assert.ok((await ask('GET', '/v1/health/service/web-shop?passing')).includes(pod)),
    'DNS of the machine': () => finds(machineDns, 'web-shop.service.consul', pod),
    'pod to machine': () =>
      inPod('web-1', 'for _ in 1 2 3 4 5; do sleep 1; curl -fsS -m 5 http://orders/; done'),
  }
  const tallies = await underLoad(lookups, rollOut)
  console.table(tallies, ['lookups', 'slowestMs'])
  assert.deepEqual(
    Object.entries(tallies).filter(([, { failures }]) => failures.length > 0),
    [],
  )
  assert.equal(new Set([...before, ...(await serverPods())]).size, 6)
}

const steps: Readonly<Record<string, () => Promise<unknown>>> = {
  async 'helm install gives three servers under Pod Security "restricted", with TLS and access control'() {
    await apply(
      namespace('proconsul', 'restricted'),
      namespace('shop', 'restricted'),
      ...secretsIn('proconsul'),
    )
    await addVolumes('chart')
    await helm('install', 'proconsul', { ...inside, secrets })
    api = `http://${await kubectl('get -n proconsul service/proconsul -o jsonpath={.spec.clusterIP}')}:8500`
    await until('three vote', async () => {
      return (await ask('GET', '/v1/operator/raft/configuration')).match(/"Voter":true/g)?.length === 3
    })
    await ask('PUT', '/v1/kv/colour', { is: 'green' })
    assert.equal((await client.send({ url: `${api}/v1/kv/colour` })).status, 403)
  },

  async 'a machine joins, finds a pod and calls it'() {
    await createAgentToken()
    writeFileSync('index.html', 'orders')
    startOnMachine('busybox', 'httpd', '-f', '-p', '5000')
    const search = /retry_join = \[(".*")\]/.exec(manual)?.[1] ?? ''
    machine = startAgentOnMachine('machine', { ...ofMachine(clientPair), retry_join: [JSON.parse(search)] })
    await addWebPod('web-1')
    await machineFinds('web-1')
  },

  async 'a pod calls the machine, through its Service and through the stub domain'() {
    appendFileSync(
      'Corefile',
      `consul:53 {\n    errors\n    forward . ${dnsAddress}\n    bind ${nodeAddress}\n}\n`,
    )
    await podFindsMachine()
  },

  async 'a pod logs in with a token for us only, registers over HTTPS, and loses no heartbeat'() {
    const Config = { BoundAudiences: ['proconsul'] }
    await ask('PUT', '/v1/acl/auth-method', { Name: 'k8s', Type: 'kubernetes', MaxTokenTTL: '1h', Config })
    await ask('PUT', '/v1/acl/binding-rule', {
      AuthMethod: 'k8s',
      BindType: 'service',
      BindName: '${serviceaccount.name}',
    })
    const origin = 'https://proconsul.proconsul:8501'
    const login = `proconsul login -http-addr=${origin} -ca-file=/tmp/ca -method=k8s -token-sink-file=/tmp/token -bearer-token-file`
    await inPod('web-1', `echo '${authority.pem}' >/tmp/ca; ${login}=/login/jwt`)
    await assert.rejects(
      inPod('web-1', `${login}=/var/run/secrets/kubernetes.io/serviceaccount/token`),
      /audiences/,
    )
    await sendHeartbeats('--cacert /tmp/ca -H "X-Consul-Token: $(cat /tmp/token)"', origin)
  },

  async 'helm upgrade replaces every server under load, and fails no lookup'() {
    await replacesServersUnnoticed(() => helm('upgrade', 'proconsul', withAgentToken))
    await addWebPod('web-2')
    await machineFinds('web-2')
  },

  async 'changing the first token fails no lookup, and ends the old one'() {
    const [old, next] = [firstToken, randomUUID()]
    const { AccessorID } = JSON.parse(await ask('GET', '/v1/acl/token/self')) as { AccessorID: string }
    await replacesServersUnnoticed(async () => {
      await apply(secret('proconsul', 'first', { token: next }))
      await kubectl('rollout restart -n proconsul statefulset/proconsul')
      await kubectl('rollout status -n proconsul statefulset/proconsul --timeout=600s')
      firstToken = next
      await run([
        'proconsul',
        'acl',
        'token',
        'delete',
        `-http-addr=${api}`,
        `-token=${next}`,
        `-accessor-id=${AccessorID}`,
      ])
    })
    assert.equal((await client.send({ url: `${api}/v1/kv/colour`, token: old })).status, 403)
  },

  async 'helm upgrade refuses to go from three servers to one'() {
    const servers = { ...inside.servers, replicas: 1 }
    await assert.rejects(helm('upgrade', 'proconsul', { ...withAgentToken, servers }), /lose their quorum/)
    assert.equal(await kubectl('get -n proconsul statefulset/proconsul -o jsonpath={.spec.replicas}'), '3')
  },

  async 'all servers come back at new addresses, with their data'() {
    await kubectl('delete -n proconsul pods --all')
    await until('the key is back', async () => (await ask('GET', '/v1/kv/colour?raw')).includes('green'))
    await addWebPod('web-3')
    await machineFinds('web-3')
  },

  async 'with a server outside, pods and machines find each other too'() {
    // An empty server without join addresses takes the cluster of its first caller, so the old pods must be gone.
    await run(['helm', 'uninstall', 'proconsul', '-n', 'proconsul', '--wait'])
    await until('they are gone', async () => (await kubectl('get -n proconsul pods -o name')).trim() === '')
    await kubectl('delete -n shop service/orders')
    await machine?.stop()
    const own = ofMachine(serverPair, { initial_management: firstToken, default: firstToken })
    machine = startAgentOnMachine('server', { ...own, server: true, bootstrap_expect: 1 })
    api = `http://${machineAddress}:8500`
    await until('the server knows its token', () => ask('GET', '/v1/acl/token/self'))
    await createAgentToken()
    await apply(namespace('outside', 'privileged'), ...secretsIn('outside'))
    await helm('install', 'outside', {
      outside: { servers: [machineAddress] },
      clients: { enabled: true },
      secrets: { gossipKey: 'gossip', agentToken: 'agents', clientTls: 'client-tls' },
      sync,
    })
    await machineFinds('web-1')
    await podFindsMachine()
    await assert.rejects(
      inPod(
        'web-1',
        'curl -sS -m 5 --cacert /tmp/ca -f -X PUT -d {} https://proconsul.outside:8501/v1/agent/service/register',
      ),
      /403/,
    )
  },

  async 'the agent of a node serves only HTTPS to pods, and its services outlast its pod'() {
    const curl = `--cacert /tmp/ca --connect-to ::${nodeAddress}: -H 'X-Consul-Token: ${agentToken}'`
    await sendHeartbeats(curl, 'https://client.dc1.consul:8501')
    await assert.rejects(inPod('web-1', `curl -sS http://${nodeAddress}:8500/v1/status/leader`), /\(7\)/)
    const lookup = (): Promise<void> => finds(machineDns, 'web.service.consul', nodeAddress)
    await until('it is registered', () => lookup().then(() => true))
    const tallies = await underLoad({ lookup }, async () => {
      await kubectl('rollout restart -n outside daemonset/proconsul-client')
      await kubectl('rollout status -n outside daemonset/proconsul-client --timeout=180s')
    })
    assert.deepEqual(tallies['lookup']?.failures, [])
    await inPod(
      'web-1',
      `curl -fsS -X PUT ${curl} https://client.dc1.consul:8501/v1/agent/check/pass/service:web-1`,
    )
    await run(['helm', 'uninstall', 'proconsul', '-n', 'outside'])
    await machine?.stop()
  },

  async 'the example runs under "restricted", and loses no heartbeat'() {
    await addVolumes('example')
    const example = read('examples/kubernetes.yaml').replaceAll('10.244.0.0/16', podNetwork)
    await run(['kubectl', 'apply', '--validate=false', '-n', 'shop', '-f', '-'], example)
    await kubectl('rollout status -n shop statefulset/proconsul --timeout=300s')
    await until('the Service answers', () =>
      inPod('web-1', 'curl -fsS -m 5 http://proconsul:8500/v1/status/leader'),
    )
    await sendHeartbeats('', 'http://proconsul:8500')
  },
}

async function explain(): Promise<void> {
  const logs = `kubectl get pods -A -o wide; kubectl get events -A --field-selector type=Warning
    for place in proconsul outside; do kubectl logs -n $place -l app.kubernetes.io/name=proconsul --prefix --tail=30; done`
  console.error(await run(['sh', '-c', logs]).catch(String), `\n${machine?.output.slice(-3_000) ?? ''}`)
}

async function end(status: number): Promise<never> {
  if (process.argv.includes('--keep')) {
    console.error(`The node goes on: nsenter -t "$(pgrep -f 'root-di[r]=${process.cwd()}')" -n -m -p -w`)
    await sleep(2 ** 31 - 1)
  }
  process.exit(status)
}

for (const [name, step] of Object.entries(steps)) {
  const begunMs = performance.now()
  try {
    await step()
    console.log(`ok: ${name} (${Math.round((performance.now() - begunMs) / 1_000)} s)`)
  } catch (error) {
    console.error(`FAILED: ${name}\n`, error)
    await explain()
    await end(1)
  }
}
await end(0)
