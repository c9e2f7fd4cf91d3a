/** A cluster with certificates from an intermediate authority of Vault, and only `issuing_ca` in `ca_file`. */
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { credentialsOf, TestAuthority, TestCertificates } from '../rpc/secured.ts'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { hasSecret, readSecret } from '../support/server-port.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { ConsulProcess } from './consul-process.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const folder = new Folder()
const address = `${net}.11:8200`
const vault = new Program('vault', [
  'server',
  '-dev',
  '-dev-no-store-token',
  '-dev-root-token-id=root',
  `-dev-listen-address=${address}`,
])

async function post<T>(path: string, body: object): Promise<T> {
  const request = { method: 'POST', headers: { 'X-Vault-Token': 'root' }, body: JSON.stringify(body) }
  const reply = await fetch(`http://${address}/v1/${path}`, request)
  const text = await reply.text()
  if (!reply.ok) throw new Error(`vault: ${path}: ${reply.status} ${text}`)
  return (JSON.parse(text || '{}') as { data: T }).data
}

interface Issued {
  readonly certificate: string
  readonly private_key: string
  readonly issuing_ca: string
}

const mount = (name: string): Promise<unknown> =>
  post(`sys/mounts/${name}`, { type: 'pki', config: { max_lease_ttl: '87600h' } })
const allowNames = (name: string): Promise<unknown> =>
  post(`${name}/roles/agent`, { allowed_domains: 'dc1.consul', allow_subdomains: true })

async function addIntermediate(name: string): Promise<void> {
  await mount(name)
  const { csr } = await post<{ csr: string }>(`${name}/intermediate/generate/internal`, { common_name: name })
  const signed = await post<Issued>('root/root/sign-intermediate', {
    csr,
    format: 'pem_bundle',
    ttl: '43800h',
  })
  await post(`${name}/intermediate/set-signed`, { certificate: signed.certificate })
  await allowNames(name)
}

const issue = (authority: string, role: 'server' | 'client'): Promise<Issued> =>
  post(`${authority}/issue/agent`, {
    common_name: `${role}.dc1.consul`,
    alt_names: 'localhost',
    ttl: '2400h',
  })

const file = (name: string): string => `${folder.path}/${name}`

/** The three files that consul-template writes, and a configuration with them. */
function install(name: string, issued: Issued): void {
  const files = {
    ca_file: folder.write(`${name}-ca.pem`, issued.issuing_ca),
    cert_file: folder.write(`${name}.pem`, issued.certificate),
    key_file: folder.write(`${name}-key.pem`, issued.private_key),
  }
  const rules = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true }
  folder.write(`${name}.json`, JSON.stringify({ ...files, ...rules, ports: { https: 8501 } }))
}

const cluster = new TestCluster(net, [`-config-file=${file('server.json')}`, '-accept-consul-agents'])
const client = cluster.client(4, 'web-1', [`-config-file=${file('client.json')}`])
const [server] = cluster.servers as [AgentProcess]
const consul = new ConsulProcess(`${net}.5`, 'web-2', [
  `-data-dir=${file('consul')}`,
  `-retry-join=${server.host}`,
  `-config-file=${file('client.json')}`,
])

beforeAll(async () => {
  await vault.ready(() => mount('root').then(() => true))
  await post('root/root/generate/internal', { common_name: 'Company', ttl: '87600h' })
  await Promise.all([allowNames('root'), addIntermediate('ours'), addIntermediate('sibling')])
  install('server', await issue('ours', 'server'))
  install('client', await issue('ours', 'client'))
  await cluster.start(client)
  await client.put('/v1/kv/secret', 'gold')
})
afterAll(async () => {
  await Promise.all([cluster.stop(), consul.kill(), vault.stop()])
  folder.remove()
})

test('commands read over HTTPS, and an agent of Consul reads from the servers', async () => {
  onTestFailed(() => console.log(cluster.output(), consul.output))
  const outcome = await run(
    ['kv', 'get', `-http-addr=https://${client.host}:8501`, '-tls-server-name=localhost', 'secret'],
    {
      CONSUL_CACERT: file('client-ca.pem'),
      CONSUL_CLIENT_CERT: file('client.pem'),
      CONSUL_CLIENT_KEY: file('client-key.pem'),
    },
  )
  expect(outcome).toMatchObject({ code: 0, stdout: 'gold\n' })
  await consul.start()
  await eventually('it reads the key', () => consul.get('/v1/kv/secret'))
  expect(cluster.output()).not.toContain('reject the certificate')
})

test('certificates of the root and of another intermediate are refused', async () => {
  const showing = async (authority: string) => {
    const { certificate, issuing_ca: issuer, private_key: key } = await issue(authority, 'client')
    const own = {
      certificate: `${certificate}\n${issuer}`,
      key,
      authorities: [readFileSync(file('client-ca.pem'), 'utf8')],
    }
    return credentialsOf({
      tls: new TestCertificates(new TestAuthority('unused').settingsFor('unused', own)),
    })
  }
  await hasSecret(server, await showing('ours'), 'gold')
  for (const authority of ['root', 'sibling'])
    expect(await readSecret(server, await showing(authority))).toBe('nothing')
  await eventually('the log says why', () => server.output.includes('issued by an unknown CA'))
})

test('validate reports a certificate that ca_file does not trust', async () => {
  const issuer = readFileSync(file('server-ca.pem'), 'utf8')
  install('wrong', { ...(await issue('sibling', 'server')), issuing_ca: issuer })
  const role = folder.write(
    'role.json',
    JSON.stringify({ server: true, data_dir: file('data'), bind_addr: server.host }),
  )
  const { stderr } = await run(['validate', role, file('wrong.json')])
  expect(stderr).toContain('its chain from the issuer "CN=sibling" leads to no certificate in ca_file')
})
