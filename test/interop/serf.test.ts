/** A pool of the real `serf`, an agent of ours, and one member of ours whose every word can be heard. */
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from 'vitest'
import { systemClock } from '../../src/agent/system-clock.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { seededRandom } from '../../src/base/random.ts'
import { Secret } from '../../src/base/secret.ts'
import { startPool, type GossipPool } from '../../src/gossip/index.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { held } from './observer.ts'
import { Folder } from './program.ts'
import { SerfAgent } from './serf-agent.ts'

const net = await claimNet()
const keys = [1, 2, 3].map((fill) => Buffer.alloc(32, fill).toString('base64')) as [string, string, string]
const statuses = ['none', 'alive', 'leaving', 'left', 'failed']

interface Member {
  readonly Name: string
  readonly Status: number
  readonly Tags: Readonly<Record<string, string>>
}

/** Resolves once our agent holds the member for `status`. */
function sees(agent: AgentProcess, name: string, status: string): Promise<Member> {
  return eventually(`${agent.name} sees that ${name} is ${status}`, async () => {
    const members = await agent.get<Member[]>('/v1/agent/members')
    return members.find((member) => member.Name === name && statuses[member.Status] === status)
  })
}

function join(host: string, key: string | undefined): Promise<GossipPool> {
  return startPool(
    { clock: systemClock, random: seededRandom(1), log: silentLogger },
    {
      name: 'inside',
      tags: { role: 'node', dc: 'dc1', id: 'inside' },
      bindHost: host,
      bindPort: 8301,
      advertiseHost: host,
      advertisePort: 8301,
      snapshotFile: undefined,
      rejoinAfterLeave: false,
      refuse: () => undefined,
      // Nobody is lost to it because this machine is busy.
      timing: { suspicionMult: 100 },
      ...(key && {
        encryption: {
          key: new Secret(key),
          keyringFile: undefined,
          verifyIncoming: true,
          verifyOutgoing: true,
        },
      }),
    },
  )
}

describe.each([
  { how: 'in the clear', key: undefined, flags: ['-disable-compression'] },
  { how: 'compressed and encrypted', key: keys[0], flags: [`-encrypt=${keys[0]}`] },
])('with serf, $how,', ({ key, flags }) => {
  const ours = new AgentProcess(`${net}.1`, 'ours', ['-dev', ...(key ? [`-encrypt=${key}`] : [])])
  const handlers = ['-event-handler=user=cat', '-event-handler=query:load=echo it is 0.5']
  const serf = new SerfAgent(`${net}.2`, 'serf', [...flags, ...handlers])
  let inside: GossipPool

  beforeAll(async () => {
    await Promise.all([ours.start(), serf.start()])
    inside = await join(`${net}.3`, key)
  })
  afterAll(async () => {
    await Promise.all([ours.kill(), serf.stop(), inside.stop()])
  })
  const showOutput = (): void => onTestFailed(() => console.log(ours.output, serf.output))

  test('we join it, it joins us, and all see each other with their tags', async () => {
    showOutput()
    await ours.put(`/v1/agent/join/${serf.host}`)
    expect((await sees(ours, 'serf', 'alive')).Tags).toEqual({ role: 'node', dc: 'dc1' })
    expect(await serf.say('join', `${net}.3`)).toContain('Successfully joined cluster')
    expect((await serf.sees('ours', 'alive')).tags).toMatchObject({ role: 'consul', dc: 'dc1', port: '8300' })
    expect((await serf.sees('inside', 'alive')).tags).toEqual({ role: 'node', dc: 'dc1', id: 'inside' })
    await sees(ours, 'inside', 'alive')
  })

  test('events pass both ways', async () => {
    showOutput()
    const heard: string[] = []
    inside.onUserEvent(({ name, payload }) => heard.push(`${name} ${payload.toString()}`))
    await serf.say('event', '-coalesce=false', 'deploy', '1.4.2')
    await eventually('serf is heard', () => heard.includes('deploy 1.4.2'))
    expect((await run(['event', `-http-addr=${ours.host}:8500`, '-name=restart', 'now'])).code).toBe(0)
    await eventually('serf hears us', () => serf.output.includes('user-event: consul:event:restart'))
    inside.fireEvent({ name: 'greeting', payload: Buffer.from('good day'), coalesce: false })
    await eventually('serf has what we told', () => serf.output.includes('script output: good day'))
  })

  test('queries pass both ways, with filters, acks, answers, and copies through others', async () => {
    showOutput()
    inside.onQuery('colour', ({ payload }) => Buffer.from(`${payload.toString()} blue`))
    const ask = (): Promise<string> => serf.say('query', '-tag=id=^ins', '-relay-factor=1', 'colour', 'dark')
    const told = await eventually('serf has our answer', async () => {
      const output = await ask()
      return output.includes("Ack from 'inside'") && output.includes('Total Responses: 1') && output
    })
    expect(told).toContain("Response from 'inside': dark blue")
    expect(told).not.toContain("'ours'")

    const answers = new Map<string, string>()
    const acks = new Set<string>()
    await eventually('serf answers', async () => {
      await inside.query(
        { name: 'load', payload: Buffer.alloc(0), nodes: ['serf'], wantAck: true, relayFactor: 1 },
        {
          onAck: (from) => acks.add(from),
          onAnswer: ({ from, payload }) => answers.set(from, payload.toString()),
        },
      )
      return answers.size > 0 && acks.size > 0
    })
    expect([...acks]).toEqual(['serf'])
    expect([...answers]).toEqual([['serf', 'it is 0.5\n']])
  })

  if (key)
    test('the key is changed from either side, and nobody is lost', async () => {
      showOutput()
      const [first, second, third] = keys
      // Whoever has no time to answer is named, and asked again, as operators would.
      const bySerf = (change: string): Promise<boolean> =>
        eventually(`serf does ${change}`, async () => (await serf.say('keys', change)).includes('Success'))
      const byOurs = (change: string): Promise<boolean> =>
        eventually(`we do ${change}`, async () => {
          return (await run(['keyring', `-http-addr=${ours.host}:8500`, change])).code === 0
        })
      for (const change of [`-install=${second}`, `-use=${second}`, `-remove=${first}`]) await bySerf(change)
      for (const change of [`-install=${third}`, `-use=${third}`, `-remove=${second}`]) await byOurs(change)
      const listed = await eventually('all have the same key', async () => {
        const output = await serf.say('keys', '-list')
        return output.includes('[3/3]') && output
      })
      expect(listed).toContain(third)
      expect(listed).not.toContain(second)
      // Somebody who is too busy to answer counts as failed for a moment.
      for (const name of ['serf', 'inside']) await sees(ours, name, 'alive')
      for (const name of ['ours', 'inside']) await serf.sees(name, 'alive')
    })

  test('members that leave have left, killed ones have failed, and both can return', async () => {
    showOutput()
    // After a change of the key its flag is outdated.
    const start = (): Promise<void> =>
      serf.start(...(key ? [`-encrypt=${keys[2]}`] : []), `-join=${ours.host}`)
    expect(await serf.say('leave')).toContain('Graceful leave complete')
    await sees(ours, 'serf', 'left')
    await serf.stop()
    await start()
    await sees(ours, 'serf', 'alive')
    await inside.leave()
    await inside.stop()
    await serf.sees('inside', 'left')

    await serf.stop()
    await sees(ours, 'serf', 'failed')
    await start()
    await sees(ours, 'serf', 'alive')
    await serf.sees('ours', 'alive')
    await ours.kill()
    await serf.sees('ours', 'failed')
  })
})

test('serf and Proconsul suspect a suspended member, and it refutes that when it continues', async () => {
  const folder = new Folder()
  // Both wait long enough before they judge, however busy this machine is.
  const patient = folder.write('patient.json', JSON.stringify({ gossip_lan: { suspicion_mult: 100 } }))
  const ours = new AgentProcess(`${net}.11`, 'ours', ['-dev', `-config-file=${patient}`])
  const serf = new SerfAgent(`${net}.12`, 'serf', ['-profile=wan'])
  onTestFailed(() => console.log(ours.output, serf.output))
  try {
    await ours.start()
    await serf.start(`-join=${ours.host}`)
    for (const [watcher, watched, signal] of [
      [ours, serf, (name: NodeJS.Signals) => serf.signal(name)],
      [serf, ours, (name: NodeJS.Signals) => void ours.kill(name)],
    ] as const) {
      await held(watcher.host, watched.name, 'alive')
      signal('SIGSTOP')
      const accused = await held(watcher.host, watched.name, 'suspect')
      signal('SIGCONT')
      expect(await held(watcher.host, watched.name, 'alive')).toBeGreaterThan(accused)
    }
    expect(serf.output).not.toContain('EventMemberFailed')
  } finally {
    await Promise.all([ours.kill(), serf.stop()])
    folder.remove()
  }
})
