/** One cluster through its life, with real TLS. The cluster simulator has the faults and the long waits. */
import { cpSync, existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { fingerprintOfKey, newClusterKey } from '../../../src/features/enrolment/cluster-key.ts'
import type { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { invite, lists, operate, operatorToken, SecuredSite } from './secured-site.ts'

const net = await claimNet()
const site = new SecuredSite(net)
const joining = [1, 2, 3].map((at) => `-retry-join=${net}.${at}`)
const servers = [1, 2, 3].map((at) => site.server(at, ['-bootstrap-expect=3', ...joining]))
const [s1] = servers as [AgentProcess]
let [web, db] = [] as unknown as [AgentProcess, AgentProcess]
let invitation = ''

afterAll(() => site.stop())

type KeyStatus = { Fingerprint: string; Stage: string; ChangingGossipKey: boolean }
const untilKey = (wanted: Partial<KeyStatus>) =>
  eventually(JSON.stringify(wanted), async () => {
    expect(await operate(s1, 'GET /v1/operator/cluster-key')).toMatchObject(wanted)
    return true
  })
const enrolmentOf = (host: AgentProcess) =>
  JSON.parse(readFileSync(join(host.dataDir, 'host/enrolment.json'), 'utf8')) as {
    gossipKeys: string[]
    token: string
    clusterKey: string
  }

test('hosts enrol, discovery needs no token, and all else does', async () => {
  await Promise.all(servers.map((server) => server.start()))
  invitation = await invite(s1, { Uses: 5 })
  web = site.host(10, 'IP-10-0-0-4.internal', invitation)
  db = site.host(11, 'db', await invite(s1))
  await Promise.all([web.start(), db.start()])
  await lists(web, 'IP-10-0-0-4.internal db s1 s2 s3')
  expect(web.output).toContain(`in dc1 (cluster key ${fingerprintOfKey(site.key)})`)
  expect(JSON.stringify(await operate(s1, 'GET /v1/internal/acl/denials'))).not.toContain('anonymous')
  for (const path of ['/v1/kv/key', '/v1/acl/bootstrap', '/v1/invitation'])
    expect((await web.api.request('PUT', path)).status, path).toBe(403)
  const secrets = [
    join(s1.dataDir, 'operator.token'),
    join(web.dataDir, 'host/key.pem'),
    join(web.dataDir, 'host'),
  ]
  expect(secrets.map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o600, 0o700])
})

test('the keyring only lists fingerprints', async () => {
  const [key] = enrolmentOf(web).gossipKeys
  expect(JSON.stringify(await operate(s1, 'GET /v1/operator/keyring'))).not.toContain(key)
  await expect(
    operate(s1, 'POST /v1/operator/keyring', { Key: Buffer.alloc(32).toString('base64') }),
  ).rejects.toThrow('follow from the cluster key')
})

test('a new server needs no server port in common with the others', async () => {
  const added = site.server(4, ['-server-port=8310', ...joining])
  await added.start()
  await lists(added, 'IP-10-0-0-4.internal db s1 s2 s3 s4')
  await operate(added, 'PUT /v1/agent/leave')
  await lists(s1, 'IP-10-0-0-4.internal db s1 s2 s3')
})

test('a stolen host stops, its copy is refused, and the others get a new gossip key', async () => {
  const [stolenKey] = enrolmentOf(db).gossipKeys
  cpSync(db.dataDir, join(site.folder, '12'), { recursive: true })
  await operate(s1, 'DELETE /v1/host/db?stolen')
  expect(await db.ended).toBe(1)
  expect(db.output).toContain('db was removed from the cluster')
  expect(existsSync(join(db.dataDir, 'host/key.pem'))).toBe(false)
  await untilKey({ ChangingGossipKey: false })
  await eventually('the key is gone', () => !enrolmentOf(web).gossipKeys.includes(stolenKey as string))
  expect((await site.attempt(12, 'db', [])).stderr).toContain('db was removed from the cluster')
  expect((await site.attempt(11, 'db', [])).stderr).toContain('this host is not enrolled')
  await lists(web, 'IP-10-0-0-4.internal s1 s2 s3')
})

test('the cluster key is replaced under writes, and a host that was off follows', async () => {
  const next = newClusterKey()
  const formerToken = operatorToken(s1)
  const { SecretID } = await operate<{ SecretID: string }>(s1, 'PUT /v1/acl/token', {
    Policies: [{ Name: 'global-management' }],
  })
  const absent = site.host(13, 'absent', invitation)
  await absent.start()
  await absent.kill()
  const reloadAll = async (text: string) => {
    for (const server of servers) {
      site.file(`${server.name}.key`, text)
      await operate(server, 'PUT /v1/agent/reload')
    }
  }
  await expect(reloadAll(next)).rejects.toThrow('keep both until')
  const state = { isDone: false }
  const writing = (async () => {
    while (!state.isDone) await web.put(`/v1/kv/key?token=${SecretID}`, 'value')
  })()
  await reloadAll(`${next}\n${site.key}`)
  await untilKey({ Stage: 'added' })
  await expect(reloadAll(`${site.key}\n${next}`)).rejects.toThrow('cannot come first again')
  await reloadAll(next)
  await untilKey({ Stage: 'settled', Fingerprint: fingerprintOfKey(next), ChangingGossipKey: false })
  state.isDone = true
  await writing
  for (const { output } of servers) expect(output).not.toContain('its cluster key has been replaced')

  await absent.start()
  await lists(absent, 'IP-10-0-0-4.internal absent s1 s2 s3')
  expect([web, absent].map((host) => enrolmentOf(host).clusterKey)).toEqual(
    [next, next].map(fingerprintOfKey),
  )
  await expect(s1.get(`/v1/hosts?token=${formerToken}`)).rejects.toThrow('ACL not found')
  const thief = site.server(5, joining)
  await thief.start()
  await eventually('it is refused', () => thief.output.includes('No installed keys could decrypt'))
  for (const { output } of site.agents) expect(output).not.toMatch(/pc[ki]1_/)
})
