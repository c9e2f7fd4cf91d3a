import { hash } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openHomeFile } from '../../../../src/agent/membership/belonging/home-file.ts'
import { silentLogger } from '../../../../src/base/logger.ts'

function host(text?: string) {
  const dataDir = mkdtempSync(join(tmpdir(), 'proconsul-home-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  mkdirSync(join(dataDir, 'serf'))
  if (text !== undefined) writeFileSync(join(dataDir, 'serf/cluster.json'), text)
  return ({ node = 'n1', key = 'one', retryJoin = ['a', 'b'] } = {}) =>
    openHomeFile(
      { dataDir, retryJoin, gossip: { encryptKey: { reveal: () => key } } } as never,
      node,
      silentLogger,
    )
}

test('the cluster survives a restart, but not a new node ID', async () => {
  const start = host()
  const file = start()
  const home = {
    cluster: 'c',
    servers: ['a:8301'],
    heardAtMs: 5,
    entries: file.entries,
    former: 'f',
    copy: 'x:8300',
  }
  await file.save(home)
  expect([start().loaded, start({ node: 'n2' }).loaded]).toEqual([home, undefined])
})

test('a join entry is new if it differs, or if the gossip key does', () => {
  const start = host()
  const kept = ({ entries }: { entries: readonly string[] }) =>
    entries.filter((each) => start().entries.includes(each))
  expect([start({ retryJoin: ['b', 'c'] }), start({ key: 'two' })].map((each) => kept(each).length)).toEqual([
    1, 0,
  ])
})

test('a file of 0.11.0 keeps its cluster, its join settings and the copy of its server', () => {
  const joining = hash('sha256', JSON.stringify(['a', 'b']), 'base64')
  const start = host(JSON.stringify({ cluster: 'c', joining, excluded: ['id x:8300', 'other'] }))
  expect(start().loaded).toMatchObject({ cluster: 'c', entries: start().entries, copy: 'x:8300' })
  expect(start({ retryJoin: ['z'] }).loaded?.entries).toEqual([])
})

test.each([
  '',
  'null',
  '{}',
  '{"cluster": 1}',
  '{"cluster": "c", "servers": 1}',
  '{"cluster": "c", "heardAtMs": "x"}',
])('the damaged file %j counts as missing', (text) => expect(host(text)().loaded).toBeUndefined())
