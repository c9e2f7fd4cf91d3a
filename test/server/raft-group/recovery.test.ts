import { chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import {
  finishRecovery,
  readPeersFile,
  readRemains,
  writePeersFile,
} from '../../../src/server/raft-group/recovery.ts'
import { DiskLog, type Configuration, type RaftServer, type RaftStatus } from '../../../src/raft/index.ts'
import { entriesFrom } from '../../raft/store/log-entries.ts'
import { writeOldLog } from '../../raft/store/old-log.ts'

let dataDir: string
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'proconsul-recovery-'))
  mkdirSync(join(dataDir, 'raft'))
})
afterEach(() => rmSync(dataDir, { recursive: true }))

const write = (content: unknown): void =>
  writeFileSync(
    join(dataDir, 'raft/peers.json'),
    typeof content === 'string' ? content : JSON.stringify(content),
  )

test('peers.json is read as Consul writes it', () => {
  expect(readPeersFile(dataDir, 'a')).toBeUndefined()
  write([
    { id: 'A', address: '10.0.0.4:8300', non_voter: false },
    { id: 'b', address: '[::1]:8300', non_voter: true },
    { id: 'c', address: '10.0.0.6:8300' },
  ])
  expect(readPeersFile(dataDir, 'a')?.servers).toEqual([
    { id: 'a', address: '10.0.0.4:8300', voter: true },
    { id: 'b', address: '[::1]:8300', voter: false },
    { id: 'c', address: '10.0.0.6:8300', voter: true },
  ])
})

test('peers.json may begin with a byte-order mark, and list servers as the HTTP API does', () => {
  write(
    '\uFEFF[{"ID": "a", "Node": "s1", "Address": "10.0.0.4:8300", "Leader": true, "Voter": true},' +
      '{"ID": "b", "Node": "s2", "Address": "10.0.0.5:8300", "Leader": false, "Voter": false}]',
  )
  expect(readPeersFile(dataDir, 'a')?.servers).toEqual([
    { id: 'a', address: '10.0.0.4:8300', voter: true },
    { id: 'b', address: '10.0.0.5:8300', voter: false },
  ])
})

const server = { id: 'a', address: '10.0.0.4:8300' }
test.each([
  ['[{', /peers\.json: .*JSON/],
  [
    ['10.0.0.4:8300'],
    /peers\.json: expected \[\{"id".*'proconsul operator raft recover -data-dir=.* writes one/,
  ],
  [[{ id: 'a', address: '10.0.0.4' }], /expected/],
  [[], /expected/],
  [[server, server], /a server is listed twice/],
  [[{ ...server, non_voter: true }], /no server is a voter/],
  [[{ ...server, id: 'b' }], /this server \(a\) is missing/],
])('%j keeps the agent from starting, with a sentence', (content, sentence) => {
  write(content)
  expect(() => readPeersFile(dataDir, 'a')).toThrow(sentence)
})

test('the agent can read the file that recovery writes', async () => {
  const servers = [{ ...server, voter: true }]
  await writePeersFile(dataDir, servers)
  expect(readPeersFile(dataDir, 'a')).toEqual({ servers })
})

test('recovery reads the data directory of a stopped server, but not one in use', async () => {
  await expect(readRemains(dataDir, 'dc1')).rejects.toThrow('there is none')
  writeFileSync(join(dataDir, 'node-id'), 'a')
  const store = new DiskLog(join(dataDir, 'raft'), { node: 'a', cluster: 'eu' })
  await store.open()
  const first = {
    index: 1,
    term: 1,
    type: 2,
    data: Buffer.from(JSON.stringify({ servers: [{ ...server, voter: true }] })),
  } as const
  const second = { index: 2, term: 4, type: 0, data: Buffer.alloc(0) } as const
  await store.persist({
    hard: { term: 5, votedFor: undefined },
    truncateFrom: undefined,
    entries: [first, second],
    commit: 1,
  })
  await expect(readRemains(dataDir, undefined)).rejects.toThrow('another process is using it')
  await store.close()
  await expect(readRemains(dataDir, 'dc1')).rejects.toThrow('it belongs to server a of eu')
  expect(await readRemains(dataDir, undefined)).toEqual({
    dataDir,
    id: 'a',
    lastIndex: 2,
    lastTerm: 4,
    commit: 1,
    servers: [{ ...server, voter: true }],
  })
})

test.runIf(process.geteuid?.() === 0)('what root recovers stays readable for the agent', async () => {
  const folder = join(dataDir, 'raft')
  writeFileSync(join(dataDir, 'node-id'), 'a')
  const store = new DiskLog(folder, { node: 'a', cluster: 'eu' })
  await store.open()
  await store.close()
  const owner = 12_345
  for (const name of ['.', ...readdirSync(folder)]) chownSync(join(folder, name), owner, owner)
  await readRemains(dataDir, undefined)
  await writePeersFile(dataDir, [{ ...server, voter: true }])
  const names = readdirSync(folder, { encoding: 'utf8', recursive: true })
  const owners = names.map((name) => `${name} ${statSync(join(folder, name)).uid}`)
  expect(owners.filter((text) => !text.endsWith(` ${owner}`))).toEqual([])
  expect(names).toContain('entries/0000000001.log')
})

test('recovery reads a log of format 1', async () => {
  writeFileSync(join(dataDir, 'node-id'), 'a')
  await writeOldLog(join(dataDir, 'raft'), { node: 'a', cluster: 'eu', blocks: [entriesFrom(1, [1, 2])] })
  expect(await readRemains(dataDir, undefined)).toMatchObject({ lastIndex: 2, lastTerm: 2 })
})

describe('the end of a recovery', () => {
  const recovered = { servers: [{ ...server, voter: true }] }

  /** A server that says of itself what the test wants. */
  class ARecoveringServer {
    readonly changeBegun = Promise.withResolvers<void>()
    readonly change = Promise.withResolvers<void>()
    readonly finished = Promise.withResolvers<void>()
    barriers = 0
    #status: Partial<RaftStatus> = { configuration: recovered }
    #listener = (): void => {}

    constructor(status: Partial<RaftStatus>) {
      this.become(status)
      const raft: Partial<RaftServer> = {
        status: () => this.#status as RaftStatus,
        onStatus: (listener) => {
          this.#listener = () => listener(this.#status as RaftStatus)
          return this.finished.resolve
        },
        changeConfiguration: () => {
          this.changeBegun.resolve()
          return this.change.promise
        },
        readBarrier: async () => {
          this.barriers++
        },
      }
      finishRecovery(raft as RaftServer, recovered, { dataDir, log: silentLogger })
    }

    become(status: Partial<RaftStatus>): void {
      this.#status = { ...this.#status, ...status }
      this.#listener()
    }
  }

  const group = (): Configuration => ({ servers: [...recovered.servers] })

  test('comes though the leader was lost while it wrote the group down, and replaced at once', async () => {
    await writePeersFile(dataDir, recovered.servers)
    const lost = new ARecoveringServer({ role: 'leader', ready: true, leader: 'a' })
    await lost.changeBegun.promise
    lost.become({ role: 'follower', leader: 'b', configuration: group() })
    lost.change.reject(new Error('another server leads'))
    await lost.finished.promise
    expect(readPeersFile(dataDir, 'a')).toBeUndefined()
  })

  test('comes for a follower when its log has the group: it may have to write that itself', async () => {
    await writePeersFile(dataDir, recovered.servers)
    const follower = new ARecoveringServer({ role: 'follower', leader: 'b' })
    await new Promise(setImmediate)
    expect(follower.barriers).toBe(0)
    follower.become({ configuration: group() })
    await follower.finished.promise
    expect(readPeersFile(dataDir, 'a')).toBeUndefined()
  })
})
