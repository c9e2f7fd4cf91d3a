/** Replacing the cluster key, and datacenters that share it. */
import { expect } from 'vitest'
import { hostsPolicyId } from '../../../../src/access/built-in.ts'
import { until } from '../../host/sample-cluster.ts'
import { stopAll } from '../identity/scenes.ts'
import { ip, type Agent, type Procedure, type Site } from '../site.ts'
import { Secured, webAddress } from './secured.ts'

/** Writes with an application's token, which outlives the operator's. Returns a function that ends the writes. */
async function keepWriting(cluster: Secured, hosts: readonly Agent[]): Promise<() => Promise<void>> {
  await cluster.call('PUT acl/policy', { Name: 'writer', Rules: 'key_prefix "" { policy = "write" }' })
  const { SecretID } = await cluster.call<{ SecretID: string }>('PUT acl/token', {
    Policies: [{ Name: 'writer' }],
  })
  const write = async (host: Agent): Promise<string> =>
    String((await host.ask('PUT', 'kv/key', 'value', { token: SecretID })).body)
  for (const host of hosts)
    await until(cluster.site.world, 'the token works', async () => (await write(host)) === 'true')
  return cluster.repeat(async () => {
    for (const host of hosts) {
      expect(await write(host), host.name).toBe('true')
      expect(await cluster.resolve(host, 'web.service.dc1.consul'), host.name).toBe(webAddress)
    }
  })
}

function refuses({ world }: Site, agent: Agent, token: string): Promise<void> {
  return until(world, `${agent.name} refuses the token`, async () => {
    return (await agent.ask('GET', 'hosts', undefined, { token })).status === 403
  })
}

function secondaryOf({ site, keys }: Secured): Secured {
  const settings = { datacenter: 'dc2', primary_datacenter: 'dc1', retry_join_wan: [1, 2, 3].map(ip) }
  const secondary = new Secured(site, { at: [11, 12, 13], key: keys[0] as string, settings })
  for (const server of secondary.servers) server.start()
  return secondary
}

/** Resolves with a new host of the secondary datacenter, which resolves a service of the primary. */
async function hostIn(secondary: Secured): Promise<Agent> {
  await secondary.isUp()
  await secondary.registerWeb()
  const host = await secondary.enrol('west', 19)
  await until(secondary.site.world, 'it resolves a service of dc1', async () => {
    return (await secondary.resolve(host, 'web.service.dc1.consul')) === webAddress
  })
  return host
}

function hasReplicated(secondary: Secured): Promise<void> {
  return until(secondary.site.world, 'the tokens are replicated', async () => {
    return (
      (await secondary.call<{ ReplicatedTokenIndex: number }>('GET acl/replication')).ReplicatedTokenIndex > 0
    )
  })
}

export const keyChanges: Readonly<Record<string, Procedure>> = {
  async 'the key is replaced under writes while a host is off, and the old one is useless'(site) {
    const cluster = await Secured.found(site)
    const [absent, present] = [await cluster.enrol('absent', 8), await cluster.enrol('present', 9)]
    const [oldToken, unused, stranger] = [cluster.token, await cluster.invite(), cluster.server(4)]
    absent.machine.powerOff()
    const endWrites = await keepWriting(cluster, [present])
    await cluster.replaceKey()
    expect(cluster.token).not.toBe(oldToken)
    for (const agent of [present, ...cluster.servers]) await refuses(site, agent, oldToken)

    absent.machine.powerOn()
    await cluster.serves(absent.start(), present)
    await stranger.start().logs('could not join any member')
    await cluster.host('late', 10, unused).start().exits('is revoked')
    await cluster.enrol('new', 11)
    await cluster.hasHosts('absent new present')
    await present.hasMembers('absent new present s1 s2 s3')
    await endWrites()
  },

  async 'datacenters with one key share services and the operator, but no hosts'(site) {
    const primary = await Secured.found(site)
    const east = await primary.enrol('east', 9)
    const secondary = secondaryOf(primary)
    const west = await hostIn(secondary)
    expect(secondary.token).toBe(primary.token)
    await primary.call('PUT kv/key?dc=dc2', {}, east)
    await secondary.call('PUT kv/key?dc=dc1', {}, west)

    expect((await west.ask('PUT', `agent/join/${ip(1)}`)).status).toBe(500)
    await stopAll([west, ...secondary.servers])
    secondary.hand(west, await primary.invite()).start({ retry_join: [ip(1)] })
    await west.logs("could not renew this host's enrolment")
    await site.world.sleep(20_000)
    await east.hasMembers('east s1 s2 s3')
    await primary.hasHosts('east')
  },

  async 'a secondary that starts while the primary is down recovers alone'(site) {
    const primary = await Secured.found(site)
    await stopAll(primary.servers)
    const secondary = secondaryOf(primary)
    await site.world.sleep(40_000)
    for (const server of primary.servers) server.start()
    const west = await hostIn(secondary)

    await hasReplicated(secondary)
    await stopAll([...primary.servers, ...secondary.servers, west])
    for (const agent of [...secondary.servers, west]) agent.start()
    await secondary.serves(west)
  },

  async 'a primary that is added later replaces the policy of hosts, but an edited one only with consent'(
    site,
  ) {
    const edit = (cluster: Secured, key: string, Description = ''): Promise<unknown> =>
      cluster.call(`PUT acl/policy/${hostsPolicyId}`, {
        Name: 'hosts',
        Description,
        Rules: `key "${key}" { policy = "read" }`,
      })
    const has = (cluster: Secured, key: string): Promise<void> =>
      until(site.world, `the policy is that of ${key}`, async () =>
        (await cluster.call<{ Rules: string }>(`GET acl/policy/${hostsPolicyId}`)).Rules.includes(key),
      )
    const primary = await Secured.found(site, { at: [1] })
    const found = (at: number, datacenter: string): Promise<Secured> =>
      Secured.found(site, { at: [at], key: primary.keys[0] as string, settings: { datacenter } })
    const [edited, plain, alike] = [await found(11, 'dc2'), await found(21, 'dc3'), await found(31, 'dc4')]
    await edit(primary, 'dc1')
    await edit(edited, 'dc2')
    await edit(alike, 'dc1', 'Its own words')
    for (const { first } of [edited, plain, alike])
      (await first.stop()).start({ primary_datacenter: 'dc1', retry_join_wan: [ip(1)] })
    await has(plain, 'dc1')
    await until(site.world, 'the same rules need no consent', async () => {
      return !(await alike.call<{ Description: string }>(`GET acl/policy/${hostsPolicyId}`)).Description
    })
    await edited.first.raises('replication-needs-consent')
    await has(edited, 'dc2')
    await edited.call('PUT config-accept-primary')
    await has(edited, 'dc1')
  },

  async 'a secondary is promoted, the old primary returns as its secondary, and the key is replaced'(site) {
    const former = await Secured.found(site, { at: [1] })
    const settings = { datacenter: 'dc2', primary_datacenter: 'dc1', retry_join_wan: [ip(1)] }
    const promoted = await Secured.found(site, { at: [11], key: former.keys[0] as string, settings })
    const [east, west] = [await former.enrol('east', 9), await promoted.enrol('west', 19)]
    await hasReplicated(promoted)
    await stopAll([former.first, promoted.first])
    promoted.first.start({ primary_datacenter: 'dc2', retry_join_wan: [] })
    await promoted.serves(west)
    expect((await west.ask('PUT', 'acl/bootstrap', '', { token: '' })).status).toBe(403)
    former.first.start({ primary_datacenter: 'dc2', retry_join_wan: [ip(11)] })
    await hasReplicated(former)
    await promoted.replaceKey(former)
    await former.serves(east)
    await promoted.serves(west, await promoted.enrol('new', 20))
  },

  async 'the key is replaced in two datacenters'(site) {
    const primary = await Secured.found(site)
    const secondary = secondaryOf(primary)
    const [east, west] = [await primary.enrol('east', 9), await hostIn(secondary)]
    const oldToken = primary.token
    const endWrites = await keepWriting(primary, [east, west])
    await primary.replaceKey(secondary)
    for (const host of [east, west]) await refuses(site, host, oldToken)
    expect(secondary.token).toBe(primary.token)
    await primary.serves(east)
    await secondary.serves(west, await secondary.enrol('new', 20))
    await endWrites()
  },
}
