import { expect, test } from 'vitest'
import { decide, type Situation } from '../../../../src/agent/membership/belonging/decide.ts'
import type { Sighting } from '../../../../src/agent/membership/belonging/sighting.ts'
import type { ServerMember } from '../../../../src/agent/membership/tags.ts'

const home = { cluster: 'aaaaaaaa-1', servers: ['a:8301', 'b:8301'], former: 'ffffffff-1' }
const usual: Situation = { home, hasServers: false, silentMs: 60_000, isRepointed: false, hasAskedOwn: true }

function seen(changes: Partial<Sighting> = {}, server: Partial<ServerMember> = {}): Sighting {
  const { addresses = ['x:8301', 'y:8301'] } = changes
  const servers = addresses.map(() => server as ServerMember)
  return { cluster: 'bbbbbbbb-1', servers, addresses, ageMs: 3_600_000, isNamed: true, ...changes }
}
const [older, rebuild, own] = [seen(), seen({ ageMs: 60_999 }), seen({ cluster: home.cluster })]
const third = seen({ cluster: 'cccccccc-1' })
const adopter = seen({ isNamed: false }, { adopts: ['cccccccc', 'aaaaaaaa'] })
const isNew = { home: undefined }

test.each<[string, Partial<Situation>, Sighting[], string]>([
  ['a new agent, one cluster', isNew, [older], 'follow b'],
  ['a new agent, most addresses', isNew, [third, older, older], 'follow b'],
  ['a new agent, most servers', isNew, [seen({ addresses: ['x:8301'] }), third], 'follow c'],
  ['a new agent, a tie', isNew, [older, third], 'tie'],
  ['a new agent, a cluster behind no join address', isNew, [seen({ isNamed: false })], 'none'],
  ['no answer', {}, [], 'none'],
  ['its own cluster, outnumbered', {}, [rebuild, rebuild, own], 'confirm'],
  ['a rebuild', {}, [rebuild], 'follow b'],
  ['a cluster that is a second too old', {}, [seen({ ageMs: 61_001 })], 'stay b'],
  ['a cluster that tells no age', {}, [seen({ ageMs: Infinity })], 'stay b'],
  ['a rebuild, before it has asked its own servers', { hasAskedOwn: false }, [rebuild], 'none'],
  ['a rebuild, while gossip lists its servers', { hasServers: true }, [rebuild], 'stay b'],
  ['a rebuild, while its servers answer elsewhere', {}, [rebuild, { ...own, isNamed: false }], 'stay b'],
  ['a rebuild behind no join address', {}, [{ ...rebuild, isNamed: false }], 'stay b'],
  ['a rebuild with one server', {}, [seen({ ageMs: 0, addresses: ['a:8301'] })], 'stay b'],
  [
    'the same, if it had one',
    { home: { ...home, servers: ['a:8301'] } },
    [seen({ ageMs: 0, addresses: ['x:8301'] })],
    'follow b',
  ],
  [
    "its former cluster at its servers' addresses",
    {},
    [seen({ cluster: home.former, addresses: home.servers })],
    'follow f',
  ],
  ['its former cluster elsewhere', {}, [seen({ cluster: home.former })], 'stay f'],
  ["a stranger at its servers' addresses", {}, [seen({ addresses: home.servers })], 'stay b'],
  ['new join settings', { isRepointed: true, hasAskedOwn: false }, [older], 'follow b'],
  ['new join settings, while its servers run', { isRepointed: true, hasServers: true }, [older], 'stay b'],
  ['an adoption', {}, [third, adopter], 'follow b'],
  ['an adoption, while its servers run', { hasServers: true }, [adopter], 'none'],
  ['the adoption of another cluster', {}, [seen({}, { adopts: ['cccccccc'] })], 'stay b'],
])('%s', (_, changes, sightings, expected) => {
  const decision = decide({ ...usual, ...changes }, sightings)
  expect(
    'sighting' in decision ? `${decision.action} ${decision.sighting.cluster[0]}` : decision.action,
  ).toBe(expected)
})
