/** What the open entrance gives away, and where secrets must not appear. */
import { createPublicKey } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createServer } from 'node:tls'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { AgentLink } from '../../../src/agent/link/index.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { newKeyPair } from '../../../src/net/tls/keys.ts'
import { newClusterKey } from '../../../src/features/enrolment/cluster-key.ts'
import { ask, type Answer } from '../../../src/features/enrolment/exchange.ts'
import {
  formatInvitation,
  parseInvitation,
  type Invitation,
} from '../../../src/features/enrolment/invitation.ts'
import { hostKeyFile, readEnrolment, type Enrolment } from '../../../src/features/enrolment/files.ts'
import { tlsWith } from '../../../src/features/enrolment/secured.ts'
import { ServerKeys } from '../../../src/features/enrolment/server/server-keys.ts'
import { reportRequest } from '../../../src/ports/condition-report.ts'
import { Credentials } from '../../../src/rpc/credentials.ts'
import { createCertificate } from '../../../src/rpc/certificate.ts'
import { endlessValidity } from '../../../src/rpc/derived-authority.ts'
import { run, type AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { ifFull } from '../../support/full.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { callRaft } from '../../support/server-port.ts'
import { invite, lists, operate, operatorToken, SecuredSite } from './secured-site.ts'

const net = await claimNet()
const site = new SecuredSite(net)
const dumpingEnvironment = (name: string): string[] => {
  const args = JSON.stringify([
    'sh',
    '-c',
    `env > ${site.folder}/${name}.new; mv ${site.folder}/${name}.new ${site.folder}/${name}`,
  ])
  return ['-enable-local-script-checks', `-hcl=check { name = "env" interval = "1s" args = ${args} }`]
}
const server = site.agent(1, 's1', ['-server', '-bootstrap', ...dumpingEnvironment('server.env')])
let [text, invitation] = ['', {} as Invitation]

beforeAll(async () => {
  server.environment = { PROCONSUL_CLUSTER_KEY: site.key }
  await server.start()
  text = await invite(server, { Uses: 5 })
  invitation = parseInvitation(text) as Invitation
})
afterAll(() => site.stop())

function askAsStranger(): (request: object) => Promise<Answer> {
  const { privateKey } = newKeyPair()
  const subject = { CN: 'stranger' }
  const issuer = { name: subject, key: privateKey }
  const certificate = createCertificate({
    subject,
    publicKey: createPublicKey(privateKey),
    issuer,
    ...endlessValidity,
  })
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  const tls = tlsWith({ certificate, key, authorities: [invitation.authority] })
  return (request) => ask(`${server.host}:8300`, request, { ...invitation, tls, timeoutMs: 60_000 })
}

test.each([100, ...ifFull(5_000)])(
  '%i wrong invitations cause no write, no election and little log',
  async (count) => {
    const send = askAsStranger()
    type Self = { Stats: { raft: { term: string } } }
    const position = async () => [
      (await operate<Self>(server, 'GET /v1/agent/self')).Stats.raft.term,
      await operate(server, 'GET /v1/invitations'),
      await operate(server, 'GET /v1/hosts'),
    ]
    const [before, logged] = [await position(), server.output.length]
    const request = {
      name: 'web',
      nodeId: crypto.randomUUID(),
      invitation: { id: invitation.id, secret: 'wrong' },
    }
    for (let sent = 0; sent < count; sent += 20) {
      const answers = await Promise.all(Array.from({ length: 20 }, () => send(request)))
      expect(new Set(answers.map(({ kind }) => kind))).toEqual(new Set(['unknown']))
    }
    expect(await position()).toEqual(before)
    expect(
      server.output
        .slice(logged)
        .split('\n')
        .filter((line) => line.includes('invitation')).length,
    ).toBeLessThan(10)
  },
)

test("a stranger gets neither a server's report, nor room for a long request", async () => {
  const send = askAsStranger()
  expect(await send({ about: 'datacenter' })).toEqual({ kind: 'refused', reason: expect.any(String) })
  await expect(send({ name: 'x'.repeat(17_000) })).rejects.toThrow(/closed|ECONNRESET/)
})

test('a server with another key receives no secret, and the host goes on to its join address', async () => {
  const { certificate: cert, key } = new ServerKeys(invitation, { needed: [], replaced: [] }, [
    newClusterKey(),
  ]).current
  const seen = { connections: 0, bytes: 0 }
  const impostor = createServer({ cert, key }, (socket) =>
    socket.on('error', () => {}).on('data', ({ length }: Buffer) => (seen.bytes += length)),
  ).on('connection', () => seen.connections++)
  onTestFinished(() => void impostor.close())
  await once(impostor.listen(8300, `${net}.2`), 'listening')
  const host = site.agent(3, 'web', [`-retry-join=${server.host}`, ...dumpingEnvironment('host.env')])
  host.environment = { PROCONSUL_INVITE: formatInvitation({ ...invitation, servers: [`${net}.2:8300`] }) }
  await host.start()
  await lists(host, 's1 web')
  expect(seen).toEqual({ connections: 1, bytes: 0 })
})

test("a host's key opens the server port, but neither Raft nor another node's reports", async () => {
  const { dataDir } = site.agents[1] as AgentProcess
  const { certificate, authorities, nodeId } = readEnrolment(dataDir) as Enrolment
  const current = tlsWith({ certificate, authorities, key: readFileSync(hostKeyFile(dataDir), 'utf8') })
  const credentials = new Credentials({
    ...invitation,
    tls: { current, onChange: () => () => {} },
    identities: { lan: undefined, wan: undefined },
    encrypts: { incoming: true, outgoing: true },
  })
  const address = `${server.host}:8300`
  expect(await callRaft(credentials, address)).toContain('its certificate is not for a server')
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials })
  onTestFinished(() => link.close())
  const reportAs = async (node: string) =>
    (await link.request(address, reportRequest({ id: nodeId, node }, []))).status
  expect([await reportAs('web'), await reportAs('s1')]).toEqual([200, 403])
})

test("no log, bundle, backup or script's environment has the key or the invitation", async () => {
  const operator = { CONSUL_HTTP_TOKEN: operatorToken(server) }
  const at = (name: string): string => join(site.folder, name)
  const texts = []
  for (const { host, name } of site.agents) {
    const flags = [`-http-addr=${host}:8500`, '-duration=1s', '-interval=1s', `-output=${at(name)}`]
    const captures = ['agent', 'host', 'members', 'logs'].map((each) => `-capture=${each}`)
    expect(await run(['debug', ...flags, ...captures], operator)).toMatchObject({ code: 0 })
    texts.push(gunzipSync(readFileSync(at(`${name}.tar.gz`))))
  }
  await run(['snapshot', 'save', `-http-addr=${server.host}:8500`, at('backup')], operator)
  texts.push(gunzipSync(readFileSync(at('backup'))), (await run(['snapshot', 'decode', at('backup')])).stdout)
  for (const name of ['server.env', 'host.env']) {
    await eventually(`the script has written ${name}`, () => existsSync(at(name)))
    texts.push(readFileSync(at(name)))
  }
  const all = [...texts, ...site.agents.map(({ output }) => output)].join()
  expect(all).toContain('EnrolledHost')
  expect(['pck1_', 'pci1_', invitation.secret].filter((secret) => all.includes(secret))).toEqual([])
})

test('a server starts with neither no key nor another, and a key opens no old cluster', async () => {
  await server.kill()
  const withKey = (key: string): string[] => ['-server', `-cluster-key-file=${site.file('key', key)}`]
  expect((await site.attempt(1, 's1', ['-server'])).stderr).toContain('would open it to everyone')
  expect((await site.attempt(1, 's1', withKey(newClusterKey()))).stderr).toContain(
    "this server's cluster uses the key",
  )
  const open = site.agent(4, 'open', ['-server', '-bootstrap'])
  await open.start()
  await eventually('it has data', () => open.put('/v1/kv/key', 'value'))
  await open.kill()
  expect((await site.attempt(4, 'open', withKey(site.key))).stderr).toContain('cannot be secured in place')
  await open.start()
})

test('a copied disk does not start under another name', async () => {
  await site.agents[1]?.kill()
  expect((await site.attempt(3, 'copy', [])).stderr).toContain('was enrolled as web, but this agent is copy')
})
