/** What `keygen -cluster`, `invite` and `host` send, print and write. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { fingerprintOfKey } from '../../src/features/enrolment/cluster-key.ts'
import { RecordedAgent, runWith, type Answers } from './fake-environment.ts'

async function run(line: string, answers: Answers = {}) {
  const agent = new RecordedAgent(answers)
  await agent.start()
  onTestFinished(() => agent.stop())
  const result = await runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: agent.address } })
  return { ...result, asked: agent.asked }
}

function newPath(): string {
  const folder = mkdtempSync(join(tmpdir(), 'enrolment-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, 'secret')
}

const modeOf = (file: string): number => statSync(file).mode & 0o777

describe('keygen -cluster', () => {
  test('prints only the key', async () => {
    const stdout = expect.stringMatching(/^pck1_[\w-]+\n$/)
    expect(await run('keygen -cluster')).toMatchObject({ code: 0, stdout, stderr: '' })
  })

  test('writes a file that only its owner can read, and never overwrites it', async () => {
    const file = newPath()
    const { stdout } = await run(`keygen -cluster -out=${file}`)
    const key = readFileSync(file, 'utf8')
    expect(stdout).toBe(
      `Wrote ${file} (fingerprint ${fingerprintOfKey(key.trim())}). Give it only to servers.\n` +
        'Keep a copy apart from your backups: a restore needs both.\n',
    )
    expect(modeOf(file)).toBe(0o600)
    const again = await run(`keygen -cluster -out=${file}`)
    expect(again).toMatchObject({ code: 1, stdout: '', stderr: `${file} already exists.\n` })
    expect(readFileSync(file, 'utf8')).toBe(key)
  })

  test.each(['cluster.key', '-out='])('prints no key if %s was meant to name a file', async (word) => {
    expect(await run(`keygen -cluster ${word}`)).toMatchObject({ code: 1, stdout: '' })
  })
})

const invitation = {
  ID: '7c1d02ab',
  Status: 'valid',
  Uses: 20,
  Used: 0,
  CreatedAt: '2030-04-05T14:04:05.006Z',
  ExpiresAt: '2030-04-05T15:04:05.006Z',
  Node: '',
  NodePrefix: '',
  Ephemeral: false,
  Policies: [],
}
const created = (changes: object = {}): Answers => ({
  'PUT /v1/invitation': [200, { ...invitation, ...changes, Secret: 'pci1_abc' }],
})

describe('invite create', () => {
  test.each([
    ['', '{}', { Uses: 1 }, '1 host until 2030-04-05 15:04 UTC'],
    ['-uses=20 -expires=30m', '{"Uses":20,"TTL":"30m"}', {}, '20 hosts until 2030-04-05 15:04 UTC'],
    [
      '-node=web-1 -policy-name=a -policy-name=b',
      '{"Node":"web-1","Policies":["a","b"]}',
      { Uses: 1, Node: 'web-1' },
      '1 host named web-1 until 2030-04-05 15:04 UTC',
    ],
    [
      '-uses=unlimited -expires=never -ephemeral -node-prefix=web-',
      '{"Unlimited":true,"Permanent":true,"NodePrefix":"web-","Ephemeral":true}',
      { Uses: 0, NodePrefix: 'web-', ExpiresAt: undefined },
      'any number of hosts named web-… until it is revoked',
    ],
  ])('%s puts only the secret on standard output', async (flags, body, record, admits) => {
    expect(await run(`invite create ${flags}`.trim(), created(record))).toEqual({
      code: 0,
      stdout: 'pci1_abc\n',
      stderr: `Invitation 7c1d02ab admits ${admits}.\n`,
      asked: [`PUT /v1/invitation ${body}`],
    })
  })

  test.each([
    ['-uses=0', '-uses=0: expected a number from 1, or unlimited'],
    ['-uses=many', '-uses=many: expected a number'],
    ['-uses=unlimited', '-uses=unlimited needs -expires'],
    ['-expires=90d', '-expires=90d: expected a duration'],
    ['-expires=0', '-expires=0: expected a duration'],
    ['-node=', '-node is empty'],
    ['-node-prefix=', '-node-prefix is empty'],
    ['-out=', 'The name of the file to write is empty'],
  ])('refuses %s before it asks the agent', async (flag, message) => {
    const stderr = expect.stringContaining(message)
    expect(await run(`invite create ${flag}`)).toEqual({ code: 1, stdout: '', stderr, asked: [] })
  })

  test('writes the secret to a private file, and not to the terminal', async () => {
    const file = newPath()
    expect(await run(`invite create -uses=20 -out=${file}`, created())).toMatchObject({
      stdout: 'Invitation 7c1d02ab admits 20 hosts until 2030-04-05 15:04 UTC.\n',
      stderr: '',
    })
    expect([readFileSync(file, 'utf8'), modeOf(file)]).toEqual(['pci1_abc\n', 0o600])
  })

  test('creates nothing if the file exists, and no file if the agent refuses', async () => {
    const file = newPath()
    expect(await run(`invite create -out=${file}`)).toMatchObject({ code: 1 })
    expect(existsSync(file)).toBe(false)
    writeFileSync(file, 'earlier')
    expect(await run(`invite create -out=${file}`, created())).toMatchObject({ code: 1, asked: [] })
  })

  test.each([
    [200, 'Invitation 7c1d02ab was revoked.'],
    [500, 'run: proconsul invite revoke 7c1d02ab'],
  ])('revokes the invitation if the file cannot be written (status %i)', async (status, message) => {
    const answers: Answers = { ...created(), 'DELETE /v1/invitation/7c1d02ab': [status, true] }
    const { code, stdout, stderr } = await run(`invite create -out=${newPath()}/absent`, answers)
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toContain(message)
    expect(stderr).not.toContain('pci1_')
  })
})

test('invite list shows the terms, and escapes names', async () => {
  const fleet = { ID: '91be44f0', Uses: 0, Used: 7, NodePrefix: 'w\u001B', Ephemeral: true, Policies: ['a'] }
  const rows = [invitation, { ...invitation, ...fleet, ExpiresAt: undefined }]
  expect((await run('invite list', { 'GET /v1/invitations': [200, rows] })).stdout).toBe(
    'ID        Status  Used            Expires               Hosts                 Policies\n' +
      '7c1d02ab  valid   0 of 20         2030-04-05 15:04 UTC  any                   -\n' +
      '91be44f0  valid   7 of unlimited  never                 w\\u001b… (ephemeral)  a\n',
  )
})

test('invite revoke takes one ID, and never sends a secret', async () => {
  const answers: Answers = { 'DELETE /v1/invitation/7c1d02ab?dc=west': [200, true] }
  expect(await run('invite revoke -datacenter=west 7c1d02ab', answers)).toMatchObject({ code: 0 })
  for (const line of ['invite revoke', 'invite revoke a b', 'invite revoke pci1_abc'])
    expect(await run(line), line).toMatchObject({ code: 1, asked: [] })
})

describe('host list', () => {
  const host = (Name: string, ClusterKey: string) => ({
    Name,
    ClusterKey,
    Status: 'alive',
    Invitation: '7c1d02ab',
    EnrolledAt: '2030-04-05T14:06:00Z',
  })
  const list = (
    Stage: string,
    keys: readonly string[],
    hosts: readonly object[] = [host('web-1', 'new')],
  ) => {
    const Servers = keys.map((each, at) => ({
      Node: `s${at + 1}`,
      Datacenter: 'dc1',
      ...(each === '' ? { Keys: [], Error: 'timeout' } : { Keys: each.split(',') }),
    }))
    const key = { Fingerprint: Stage === 'settled' ? 'new' : 'old', Stage, ChangingGossipKey: false, Servers }
    return run('host list', { 'GET /v1/hosts': [200, hosts], 'GET /v1/operator/cluster-key': [200, key] })
  }

  test('shows only the table while no key is being replaced', async () => {
    expect(await list('settled', ['new'])).toMatchObject({
      stdout: 'Name   Status  Invitation  Enrolled\nweb-1  alive   7c1d02ab    2030-04-05 14:06 UTC\n',
      stderr: '',
    })
  })

  test.each([
    [
      'adding',
      ['old', 'new,old', ''],
      /with new: pass 1 .*\nNext, put the new .* on: s1 \(dc1\), s3 \(dc1\)\./,
    ],
    ['removing', ['new'], /with new: pass 2 .*\nAll servers have reloaded/],
    ['adding', ['new,old', ''], /Cannot ask s2 \(dc1\): timeout/],
    ['adding', ['new,old'], /All servers have reloaded/],
    ['added', ['new,old'], /pass 1 of 2 is done\.\nNext, delete the old line .* on: s1 \(dc1\)\./],
    [
      'removing',
      ['new', 'new,old'],
      /pass 2 .*\nNext, delete the old line .* on: s2 \(dc1\)\.\nWhen it ends/,
    ],
  ])('at the stage %s with the keys %j, tells the next step', async (stage, keys, advice) => {
    const { stderr } = await list(stage, keys, [host('web-1', 'old')])
    expect(stderr).toMatch(advice)
    expect(stderr).not.toContain('web-1')
  })

  test('names the first ten hosts that have not followed', async () => {
    const hosts = [host('done', 'new'), ...Array.from({ length: 12 }, (_, at) => host(`h${at}`, 'old'))]
    expect((await list('settled', ['new'], hosts)).stderr).toMatch(/key new yet: h0, h1, .*h9 and 2 more\./)
  })
})

describe('host remove', () => {
  const removed = (InvitationStatus: string) =>
    [200, { Name: 'web-1', Invitation: '7c1d02ab', InvitationStatus }] as const

  test('says what the host still has', async () => {
    expect((await run('host remove web-1', { 'DELETE /v1/host/web-1': removed('valid') })).stdout).toBe(
      'Removed web-1: its token and certificate no longer work.\n' +
        'It still knows the gossip key, and invitation 7c1d02ab is still valid.\n' +
        'If you do not trust it, run: proconsul host remove -stolen web-1\n',
    )
    const elsewhere = { 'DELETE /v1/host/web-1?dc=west': removed('used-up') }
    expect((await run('host remove -datacenter=west web-1', elsewhere)).stdout).toMatch(
      /the gossip key\.\n.* -stolen -datacenter=west web-1\n$/,
    )
  })

  test('with -stolen, says what is left to do', async () => {
    const answers = { 'DELETE /v1/host/web-1?stolen': removed('revoked') }
    expect((await run('host remove -stolen web-1', answers)).stdout).toMatch(
      /is revoked.*\nDelete the tokens/,
    )
  })

  test('removes nothing if -stolen follows the name', async () => {
    expect(await run('host remove web-1 -stolen')).toMatchObject({ code: 1, asked: [] })
  })
})

test("deleting a host's token names the command that ends its access", async () => {
  const id = '55a061af-9a6d-9747-2c0a-19e778904ade'
  const answers: Answers = {
    [`GET /v1/acl/token/${id}`]: [200, { Description: 'Enrolled host web-1' }],
    [`DELETE /v1/acl/token/${id}`]: [200, true],
  }
  const { code, stderr } = await run(`acl token delete -accessor-id=${id}`, answers)
  expect([code, stderr]).toEqual([0, expect.stringMatching(/gets a new one.*\n.*proconsul host remove/)])
})
