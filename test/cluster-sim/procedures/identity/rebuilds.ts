/** All servers are rebuilt, and nobody touches the client agents, one of which runs the last release. */
import { lastRelease } from '../../host/world.ts'
import { ip, type Procedure } from '../site.ts'

const rebuild =
  (isFromBackup: boolean, firstAddress: number): Procedure =>
  async (site) => {
    const { addressByName } = site.world.network
    const joining = { retry_join: ['servers.example'] }
    addressByName.set('servers.example', ip(1))
    const servers = await site.threeServers()
    const [first] = servers
    const clients = [
      site.client('a', 8, []),
      Object.assign(site.client('b', 9, []), { release: lastRelease }),
    ]
    for (const client of clients) await client.start(joining).write('saved')
    const backup = (await first.ask('GET', 'snapshot')).body
    await first.write('later')
    await Promise.all(servers.map((server) => server.stop()))
    addressByName.set('servers.example', ip(firstAddress))
    for (const [at, server] of servers.entries()) {
      server
        .wipe()
        .moveTo(firstAddress + at)
        .machine.disk.write('/backup', backup)
      server.start({ ...joining, ...(isFromBackup && { bootstrap_snapshot: '/backup' }) })
    }
    if (!isFromBackup) await first.write('new')
    for (const client of clients) await client.reads(isFromBackup ? 'saved' : 'new')
    await first.hasNodes('a b s1 s2 s3')
  }

export const rebuilds: Readonly<Record<string, Procedure>> = {
  'clients follow empty servers at the old addresses': rebuild(false, 1),
  'clients follow empty servers at new addresses': rebuild(false, 21),
  'clients follow restored servers at the old addresses': rebuild(true, 1),
  'clients follow restored servers at new addresses': rebuild(true, 21),
}
