/** What servers say about mesh gateways, and when the modes are on. */
import { expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { firstLevel, floorLevel } from '../../../../src/domain/format-level.ts'
import { warningsHeader, warningsIn } from '../../../../src/domain/warnings-header.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { areModesOn } from '../../../../src/features/mesh/entries/gateway-modes.ts'
import { endUnneededPause, pauseConditions } from '../../../../src/features/mesh/mesh-gateways/pause.ts'
import { serviceProxy } from '../../../../src/records/proxy.ts'
import type { Command, ServiceData } from '../../../../src/state/index.ts'
import { aService } from '../../../state/builders.ts'
import { deregister, idsIn, linking, native, plain, putEntry, register, sidecarOf } from '../catalog/world.ts'
import { entryWorld } from '../entries/entry-world.ts'

const local = { MeshGateway: { Mode: 'local' } }
const stored = putEntry('proxy-defaults', 'global', local)
const raise = (level = floorLevel): Command => ({ type: 'raise-format-level', level })
const gateway = (name: string): ServiceData => aService({ id: name, name, kind: 'mesh-gateway', port: 8_443 })

function worldAfter(...commands: readonly Command[]) {
  const world = entryWorld(undefined, firstLevel)
  for (const command of commands) world.registry.apply(command)
  const modes = async (): Promise<unknown> => (await world.send('GET /v1/connect/mesh-gateway-modes')).json
  return { ...world, modes }
}

test('every instance of the kind is a gateway, and nothing else with its name', async () => {
  const gateways = [register(gateway('edge')), register(gateway('border'), 'n2')]
  const { send } = worldAfter(raise(), ...gateways, register(plain('edge'), 'n3'))
  expect(idsIn(await send('GET /v1/internal/mesh/gateways'))).toEqual(['n2/border', 'n1/edge'])
})

test('readers of the gateways wake when a name comes, changes its kind or goes, and not for other instances', async () => {
  const { send, registry } = worldAfter(raise(), register(plain('web')))
  const indexNow = async (): Promise<number> =>
    Number((await send('GET /v1/internal/mesh/gateways')).headers['X-Consul-Index'])
  const before = await indexNow()
  registry.apply(register(plain('web'), 'n2'))
  expect(await indexNow()).toBe(before)
  const steps: readonly (readonly [Command, readonly string[]])[] = [
    [register(gateway('edge')), ['n1/edge']],
    [register(gateway('web'), 'n2'), ['n1/edge', 'n2/web']],
    [deregister('edge'), ['n2/web']],
  ]
  for (const [command, ids] of steps) {
    const waiting = send(`GET /v1/internal/mesh/gateways?index=${await indexNow()}`)
    registry.apply(command)
    expect(idsIn(await waiting)).toEqual(ids)
  }
})

test('gateways lead to services with a proxy, to native ones, and to those behind a terminating gateway', async () => {
  const services = [sidecarOf('web'), native('api'), plain('legacy'), plain('outside')]
  const { send } = worldAfter(raise(), ...services.map((each) => register(each)), linking('exit', 'legacy'))
  expect((await send('GET /v1/internal/mesh/services')).json).toEqual(['api', 'legacy', 'web'])
})

test('in a new cluster, the modes are on', async () => {
  const { modes, put, registry } = worldAfter(raise())
  await put({ Kind: 'proxy-defaults', Name: 'global', ...local })
  expect([await modes(), pauseConditions(registry.state)]).toEqual([{ Enabled: true }, []])
})

const withMode: ServiceData = {
  ...sidecarOf('web'),
  proxy: serviceProxy.fromJson({
    DestinationServiceName: 'web',
    Upstreams: [{ DestinationName: 'db', LocalBindPort: 1, ...local }],
  }),
}

test.each([
  ['an entry', stored, []],
  ['a proxy', register(withMode), []],
  ['the bootstrap', register(sidecarOf('web')), [decodeEntry({ Kind: 'proxy-defaults', ...local })]],
])('a mode in %s gains no effect at the upgrade, until it is switched on', async (_, command, bootstrap) => {
  const { modes, send, registry } = worldAfter(raise(4), command, raise())
  await endUnneededPause(registry, bootstrap).run(new Cancellation())
  expect(await modes()).toEqual({ Enabled: false })
  expect(pauseConditions(registry.state)).toMatchObject([{ code: 'mesh-gateway-modes-off' }])
  expect((await send('PUT /v1/connect/mesh-gateway-modes')).text).toBe('true')
  expect([await modes(), pauseConditions(registry.state)]).toEqual([{ Enabled: true }, []])
})

test('the leader switches the modes on if nothing has one', async () => {
  const { modes, registry } = worldAfter(raise(4), register(sidecarOf('web')), raise())
  await endUnneededPause(registry, []).run(new Cancellation())
  expect(await modes()).toEqual({ Enabled: true })
})

test.each([
  ['of release 0.4.0', [raise(4), stored], false],
  ['with paused modes', [raise(4), stored, raise()], false],
  ['with modes that are on', [raise(), stored], true],
])('a restored backup %s keeps the way of its calls', (_, commands, areOn) => {
  const saved = worldAfter(...commands).registry.state.snapshot()
  const { registry } = worldAfter(raise())
  const adoption = registry.state.adoption(registry.index, { restore: { time: 1, author: undefined } })
  const restoring = registry.state.restore()
  for (const chunk of saved) for (const adopted of adoption.add(chunk)) restoring.add(adopted)
  adoption.end()
  restoring.finish(registry.index + 1)
  expect(areModesOn(registry.state)).toBe(areOn)
})

test.each([
  [[raise(4), stored, raise()], 'has NO EFFECT until the modes are enabled'],
  [[raise()], 'this datacenter has no mesh gateway'],
])('a write of a mode warns if it cannot work yet: %#', async (commands, warning) => {
  const { send, registry, api } = worldAfter(...commands)
  registry.others.set('dc2', api)
  const { headers } = await send('PUT /v1/config', { Kind: 'service-defaults', Name: 'db', ...local })
  expect(warningsIn(headers[warningsHeader]).join()).toContain(warning)
})
