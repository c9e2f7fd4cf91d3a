/** Backups of a secured cluster. */
import { expect } from 'vitest'
import { hostsPolicyId } from '../../../../src/access/built-in.ts'
import { anonymousAccessorId } from '../../../../src/base/failure.ts'
import { stopAll } from '../identity/scenes.ts'
import { ip, type Agent, type Procedure, type Site } from '../site.ts'
import { Secured, webAddress } from './secured.ts'

const backUp = async ({ first }: Secured): Promise<Buffer> => (await first.ask('GET', 'snapshot')).body

function startFrom(backup: Buffer, servers: readonly Agent[]): void {
  for (const server of servers) {
    server.wipe().machine.disk.write('/backup', backup)
    server.start({ bootstrap_snapshot: '/backup' })
  }
}

/** It has the key `key`, and the node `app`. */
async function openBackup(site: Site): Promise<Buffer> {
  const open = [site.single('old', 30).start(), site.client('app', 31, [30]).start()] as const
  await open[0].hasNodes('app old')
  await open[0].write('open')
  const { body } = await open[0].ask('GET', 'snapshot')
  await stopAll(open)
  return body
}

async function servesOpenData(cluster: Secured): Promise<void> {
  await cluster.isUp()
  await cluster.registerWeb()
  const host = await cluster.enrol('app', 9)
  await host.reads('open')
  cluster.token = ''
  expect(await host.json('catalog/service/web')).toHaveLength(1)
  for (const path of ['kv/key', 'acl/bootstrap']) expect((await host.ask('PUT', path)).status, path).toBe(403)
}

export const restores: Readonly<Record<string, Procedure>> = {
  async "a secured cluster starts from an open one's backup"(site) {
    const cluster = new Secured(site, { at: [1] })
    startFrom(await openBackup(site), cluster.servers)
    await servesOpenData(cluster)
  },

  async "an open cluster's backup is restored into a running secured one"(site) {
    const cluster = await Secured.found(site, { at: [1] })
    await cluster.call('PUT snapshot', await openBackup(site))
    await servesOpenData(cluster)
  },

  async "an open cluster's backup takes no right from the agents, and gives none to strangers"(site) {
    const cluster = await Secured.found(site, { at: [1] })
    const rules = 'node_prefix "" { policy = "read" }\nservice_prefix "" { policy = "write" }'
    const path = `acl/policy/${hostsPolicyId}`
    await cluster.call(`PUT ${path}`, { Name: 'hosts', Rules: rules })
    await cluster.call(`PUT acl/token/${anonymousAccessorId}`, { Description: 'Closed' })
    await cluster.call('PUT snapshot', await openBackup(site))
    expect(await cluster.call(`GET ${path}`)).toMatchObject({ Rules: rules })
    await cluster.registerWeb()
    await cluster.enrol('new', 9)
    expect(site.log.join('\n')).not.toContain('lacks permission')
    cluster.token = ''
    expect(await cluster.first.json('catalog/service/web')).toEqual([])
  },

  async "a backup's own policy named hosts stays beside the agents' policy"(site) {
    const acl = { enabled: true, tokens: { initial_management: '11111111-2222-3333-4444-555555555555' } }
    const old = Object.assign(site.single('old', 30), { token: () => acl.tokens.initial_management })
    await old.start({ acl }).write('old')
    await old.ask('PUT', 'acl/policy', JSON.stringify({ Name: 'hosts', Description: 'Saved' }))
    const cluster = await Secured.found(site, { at: [1] })
    await cluster.call('PUT snapshot', (await old.ask('GET', 'snapshot')).body)
    await cluster.registerWeb()
    await cluster.enrol('app', 9)
    expect(await cluster.call('GET acl/policy/name/hosts')).toMatchObject({ Description: 'Saved' })
    expect(await cluster.call(`GET acl/policy/${hostsPolicyId}`)).toMatchObject({ Name: 'enrolled-hosts' })
  },

  async "the agents' policy in a backup replaces the present one, even if that was renamed"(site) {
    const cluster = await Secured.found(site, { at: [1] })
    const [path, backup] = [`acl/policy/${hostsPolicyId}`, await backUp(cluster)]
    await cluster.call(`PUT ${path}`, { Name: 'renamed' })
    await cluster.call('PUT snapshot', backup)
    expect(await cluster.call(`GET ${path}`)).toMatchObject({ Name: 'hosts' })
  },

  async 'hosts return to restored servers, and one that the backup lacks serves its cache'(site) {
    const cluster = await Secured.found(site)
    const lasting = await cluster.invite({ Uses: 2 })
    const saved = await cluster.enrol('saved', 7, lasting)
    const backup = await backUp(cluster)
    const [invited, unknown] = [await cluster.enrol('invited', 8, lasting), await cluster.enrol('unknown', 9)]
    const endLookups = cluster.repeat(async () => {
      for (const host of [saved, invited, unknown])
        expect(await cluster.resolve(host), host.name).toBe(webAddress)
    })
    await stopAll(cluster.servers)
    await site.world.sleep(20_000)
    startFrom(backup, cluster.servers)
    await cluster.isUp()
    await cluster.serves(saved, invited)
    await unknown.raises('not-enrolled')
    await site.world.sleep(60_000)
    await cluster.hasHosts('invited saved')
    await endLookups()

    cluster.hand(await unknown.stop(), await cluster.invite())
    await cluster.serves(unknown.start())
  },

  async "a server without a key does not start from a secured cluster's backup"(site) {
    const cluster = await Secured.found(site, { at: [1] })
    await cluster.first.write('secret')
    const forgetful = site.single('s2', 2)
    startFrom(await backUp(cluster), [forgetful])
    await forgetful.logs('it is the backup of a secured cluster')
    expect(await forgetful.read()).toContain('No cluster leader')
  },

  async 'a backup from before the key was replaced is restored with the new key'(site) {
    const cluster = await Secured.found(site)
    const host = await cluster.enrol('app', 9)
    const backup = await backUp(cluster)
    await cluster.replaceKey()
    await stopAll(cluster.servers)
    startFrom(backup, cluster.servers)
    await cluster.reaches('settled')
    await cluster.serves(host, await cluster.enrol('new', 10))
  },

  async 'a restore drill with the same key takes no host, even while the servers are down'(site) {
    const cluster = await Secured.found(site)
    const host = await cluster.enrol('app', 9)
    const drill = new Secured(site, { at: [21], key: cluster.keys[0] as string })
    startFrom(await backUp(cluster), drill.servers)
    await drill.isUp()
    await drill.first.write('drill')
    await host.write('real')
    // Even a join address that leads to the drill does not count while its own servers answer.
    await host.stop()
    host.start({ retry_join: [ip(21)] })
    await site.world.sleep(40_000)
    await host.reads('real')
    await stopAll([host, ...cluster.servers])
    host.start({ retry_join: [ip(1)] })
    await site.world.sleep(40_000)
    await drill.first.hasMembers('s21')
    for (const server of cluster.servers) server.start()
    await host.reads('real')
    await cluster.serves(host)
    await drill.first.hasMembers('s21')
  },

  async 'hosts reach restored servers at new addresses after adopt and one join'(site) {
    const lost = await Secured.found(site, { at: [1] })
    const hosts = [await lost.enrol('called', 8), await lost.enrol('other', 9)]
    const [id, backup] = [await lost.first.cluster(), await backUp(lost)]
    await lost.first.stop()
    await site.world.sleep(30_000)
    const rebuilt = new Secured(site, { at: [21], key: lost.keys[0] as string })
    startFrom(backup, rebuilt.servers)
    await rebuilt.isUp()
    await rebuilt.first.ask('PUT', `agent/join/${ip(8)}`)
    await site.world.sleep(40_000)
    await rebuilt.first.hasMembers('s21')
    await rebuilt.first.adopts(id)
    await rebuilt.first.ask('PUT', `agent/join/${ip(8)}`)
    await rebuilt.serves(...hosts)
  },

  async 'a removal in a restore drill does not stop the real host'(site) {
    const cluster = await Secured.found(site, { at: [1] })
    const host = await cluster.enrol('app', 9)
    const drill = new Secured(site, { at: [21], key: cluster.keys[0] as string })
    startFrom(await backUp(cluster), drill.servers)
    await drill.isUp()
    await drill.call('DELETE host/app')
    await stopAll([host, cluster.first])
    await host.start({ retry_join: [ip(21)] }).logs('app was removed from the cluster')
    cluster.first.start()
    await cluster.serves(host)
  },

  async 'a restore into the running cluster keeps its hosts and removals'(site) {
    const cluster = await Secured.found(site)
    const [kept, removed] = [await cluster.enrol('kept', 7), await cluster.enrol('removed', 8)]
    await kept.write('saved')
    const backup = await backUp(cluster)
    await kept.write('later')
    await removed.stop()
    await cluster.call('DELETE host/removed?stolen')
    await cluster.reaches('settled')
    const later = await cluster.enrol('later', 9)
    await cluster.call('PUT snapshot', backup)
    await later.reads('saved')
    await cluster.serves(kept, later)
    await cluster.hasHosts('kept later')
    await removed.start().exits('removed was removed')
    await kept.hasNodes('kept later s1 s2 s3')
  },
}
