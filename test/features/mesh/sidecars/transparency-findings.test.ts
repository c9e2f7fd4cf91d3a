/** What `migrate` says about transparent proxies. */
import { expect, test } from 'vitest'
import type { Findings } from '../../../../src/archive/finding.ts'
import { entryTable } from '../../../../src/features/mesh/entries/table.ts'
import { findings } from '../../../../src/features/mesh/sidecars/findings.ts'
import { serviceProxy } from '../../../../src/records/proxy.ts'
import type { ServiceRecord } from '../../../../src/state/index.ts'
import { aService } from '../../../state/builders.ts'
import { entry } from '../chain/world.ts'

interface Cluster {
  readonly proxy?: object
  readonly defaults?: object
  readonly peer?: string
  /** Of `api`. That of `db` is 1. */
  readonly offset?: number
  readonly source?: string
}

function found(
  Mode: string,
  { proxy, defaults, peer = '', offset = 2, source = 'nomad' }: Cluster,
): string[] {
  const addresses = [
    { service: { name: 'api', peer: '' }, offset },
    { service: { name: 'db', peer }, offset: 1 },
  ]
  const recordsOf = (table: unknown) =>
    table === entryTable ? [entry('service-defaults', 'db', defaults)] : addresses
  const service = aService({
    id: 'p',
    kind: 'connect-proxy',
    meta: { 'external-source': source },
    proxy: serviceProxy.fromJson({ Mode, ...proxy }),
  })
  return findings(recordsOf as Parameters<Findings>[0], [{ ...service, node: 'n' } as ServiceRecord]).map(
    ({ importance, text, names }) => `${importance}: ${text}: ${names.join()}`,
  )
}

const blockers = (texts: readonly string[]): string[] => texts.filter((text) => text.startsWith('solve'))
const dialed = { TransparentProxy: { DialedDirectly: true } }

test.each<[Cluster, RegExp]>([
  [{ defaults: { Mode: 'transparent' } }, /central transparent mode.*: service-defaults\/db$/],
  [
    { defaults: { Destination: { Addresses: ['a.example'], Port: 1 } } },
    /Destination.*: service-defaults\/db$/,
  ],
  [{ defaults: dialed }, /DialedDirectly from: service-defaults\/db$/],
  [{ proxy: dialed }, /DialedDirectly from: p on n$/],
  [{ proxy: { MutualTLSMode: 'permissive' } }, /permissive mode of: p on n$/],
  [{ peer: 'west' }, /cannot call peers.*: db of west$/],
  [{ offset: 1 }, /share a virtual IP.*: api and db at 240\.0\.0\.1$/],
])('%j blocks a migration only beside a transparent proxy', (cluster, text) => {
  expect(blockers(found('transparent', cluster))).toEqual([expect.stringMatching(text)])
  expect(blockers(found('direct', cluster))).toEqual([])
})

test('the mode itself blocks nothing, and only proxies outside Nomad miss the command for the firewall', () => {
  expect(found('transparent', {})).toEqual([expect.stringMatching(/^different: .*UpstreamConfig/)])
  expect(found('transparent', { source: '' })).toContainEqual(
    expect.stringMatching(/^lost: .*redirect-traffic/),
  )
})
