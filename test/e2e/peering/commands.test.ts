/** The peering commands and the SDK's methods, with two real clusters. `west` is a secondary datacenter. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Client } from '../../../sdk/src/index.ts'
import { runWith } from '../../cli/fake-environment.ts'
import { directoryOf, saying } from '../../cli/kv/world.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'

const net = await claimNet()
const east = new AgentProcess(`${net}.1`, 'east-1', ['-dev', '-datacenter=east'])
const west = new AgentProcess(`${net}.2`, 'west-1', [
  '-dev',
  '-datacenter=west',
  '-hcl=primary_datacenter = "main"',
])
const client = new Client({ address: `${east.host}:8500` })

const attempt = ({ host }: AgentProcess, line: string) =>
  runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: `${host}:8500` } })

async function output(agent: AgentProcess, line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(agent, line)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

const prints = (agent: AgentProcess, line: string, wanted: RegExp) =>
  eventually(`${line} prints ${wanted}`, async () => wanted.test(await output(agent, line)))

beforeAll(async () => {
  await Promise.all([east.start(), west.start()])
  for (const agent of [east, west])
    await eventually('the cluster accepts writes', () =>
      output(agent, 'namespace create -name=prod -production'),
    )
  await output(east, 'namespace create -name=dev')
  await output(east, 'services register -name=db -port=5432')
  await output(west, 'services register -name=mail -port=25')
})
afterAll(async () => {
  client.close()
  await Promise.all([east.kill(), west.kill()])
})

test('two clusters peer, export in both directions, share a name, and part', async () => {
  await output(east, 'services export -name=db -consumer-peers=west')
  const token = await attempt(east, 'peering generate-token -name=west')
  expect(token.stderr).toMatch(
    /^Warning: the peering port listens on 127\..*addresses\.peering\nThese services will be exported to west: db\n$/,
  )
  await output(west, `peering establish -name=east -peering-token=${token.stdout.trim()}`)
  await output(west, 'services export -name=mail -consumer-peers=east')
  expect(await output(west, 'peering read -name=east')).toContain('Exports:\n    mail\n')
  expect(await output(west, 'services exported-services')).toMatch(/\nmail +east\n$/)
  await prints(west, 'catalog services -peer=east', /^db\n$/)
  await prints(east, 'peering list', /\nwest +ACTIVE +1 +1\n/)
  await prints(west, 'services imported-services', /\ndb +east\n$/)

  await output(east, 'peering use -name=west -service=Mail')
  await eventually('mail resolves', async () => (await client.findService('mail')).length === 1)
  const shared = saying(1, 'shared name')
  expect(await attempt(east, 'services override -name=mail -weight=0')).toMatchObject(shared)
  const sync = `kv sync -verify=1s -service=mail ${directoryOf({ a: '1' })} config`
  expect(await attempt(east, sync)).toMatchObject(shared)
  expect(await client.peering.update('west', { SharedNames: [] }, { cas: 1 })).toBe(false)
  expect(await client.peering.get('west')).toMatchObject({ SharedNames: ['mail'], Exports: [] })

  await output(east, 'services unexport -name=db -consumer-peers=west')
  await prints(west, 'peering list', /\neast +ACTIVE +0 +1\n/)
  expect(await attempt(east, 'peering delete -name=west')).toMatchObject({ code: 0, stderr: '' })
  await prints(west, 'peering list', /\neast +TERMINATED/)
})

const share = 'services share -name=db -from=default -to=dev'
const token = (namespace: string, PeerName: string) =>
  client.peering.generateToken({ PeerName }, { namespace })

test.each<[string, () => Promise<unknown>]>([
  ['nothing', async () => {}],
  ['a token', () => token('default', 'ns-dev')],
  ['two tokens', () => Promise.all([token('default', 'ns-dev'), token('dev', 'ns-default')])],
  [
    'a new link',
    async () =>
      client.peering.establish(
        { PeerName: 'ns-default', ...(await token('default', 'ns-dev')) },
        { namespace: 'dev' },
      ),
  ],
  [
    'half a removal',
    async () => {
      await output(east, share)
      await client.peering.delete('ns-dev')
      await prints(east, 'peering list -namespace=dev', /TERMINATED/)
    },
  ],
])('services share continues from %s, and -remove leaves no peering', async (_, prepare) => {
  await prepare()
  await output(east, share)
  expect(await client.findService('db', { namespace: 'dev' })).toMatchObject([{ port: 5432 }])
  await output(east, `${share} -remove`)
  for (const namespace of ['default', 'dev']) expect(await client.peering.list({ namespace })).toEqual([])
})

test('a namespace with a peering is deleted only with -force, and its other half goes with it', async () => {
  await output(east, 'namespace create -name=review')
  await output(east, 'services share -name=db -from=default -to=review')
  expect(await attempt(east, 'namespace delete review')).toMatchObject(saying(1, '-force'))
  await output(east, 'namespace delete -force review')
  await prints(east, 'peering list', /no peering connections/)
})
