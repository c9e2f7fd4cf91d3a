/** Reads what `record.ts` has written. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { stateMachine } from '../../src/server/machine.ts'
import { openArchive } from '../../src/archive/read-archive.ts'
import { Interpreter } from '../../src/raft/driver/interpreter.ts'
import { FileSnapshotStore, DiskLog } from '../../src/raft/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { Stores } from '../../src/state/namespaces/stores.ts'
import type { Entry } from '../../src/raft/core/types.ts'
import type { AgentProcess } from '../support/agent-process.ts'
import { newStore } from '../support/new-store.ts'

/** The folders with data directories. The servers of `VERSION-level-N` were held at that format level. */
const releases = [
  ...Array.from({ length: 10 }, (_, at) => `0.${at + 1}.0`),
  '0.11.0-level-9',
  '0.11.0',
  '0.12.0-level-10',
  '0.12.0',
]

export const releasesSince = (first: string): readonly string[] => releases.slice(releases.indexOf(first))

export function unpackInto(folder: string, release: string, name: string): string {
  execFileSync('tar', ['-C', folder, '-xzf', join(import.meta.dirname, release, `${name}.tar.gz`)])
  return join(folder, name)
}

interface Saved {
  readonly index: number
  readonly state: Buffer
}

/** What the release said about its state, just before it ended. */
export async function saved(release: string, name: string): Promise<Saved> {
  const { meta, state } = await openArchive([
    readFileSync(join(import.meta.dirname, release, `${name}.snap`)),
  ])
  const chunks: Buffer[] = []
  for await (const chunk of state) chunks.push(chunk)
  return { index: meta.Index, state: Buffer.concat(chunks) }
}

/** Goes through snapshot and log as a starting server does. `seen` gets each entry, with the state after it. */
export async function replay(
  dataDir: string,
  seen: (entry: Entry, state: Stores) => void,
  datacenter = 'dc1',
): Promise<void> {
  const raft = join(dataDir, 'raft')
  const node = readFileSync(join(dataDir, 'node-id'), 'utf8').trim()
  const log = new DiskLog(raft, { node, cluster: datacenter })
  const snapshots = new FileSnapshotStore(join(raft, 'snapshots'), silentLogger)
  const { lastIndex } = await log.open()
  const state = new Stores(newStore())
  const interpreter = new Interpreter(stateMachine(state))
  const snapshot = await snapshots.newest()
  if (snapshot) {
    const restore = state.restore()
    for await (const chunk of snapshots.read(snapshot)) restore.add(chunk)
    restore.finish(snapshot.index)
    interpreter.resetTo(snapshot)
  }
  // A server alone has committed all that is on its disk.
  while (interpreter.index < lastIndex) {
    for (const entry of await log.read(interpreter.index + 1, 1_048_576)) {
      interpreter.apply(entry)
      seen(entry, state)
    }
  }
  await log.close()
}

export const jsonOf = <T>(release: string, name: string): T =>
  JSON.parse(readFileSync(join(import.meta.dirname, release, `${name}.json`), 'utf8')) as T

export const bytesOf = (state: Stores): Buffer => Buffer.concat([...state.snapshot()])

/** Later releases may add fields to these answers. */
export async function expectAnswers(agent: AgentProcess, answers: Record<string, object>): Promise<void> {
  for (const [target, answer] of Object.entries(answers))
    expect(await agent.get(target), target).toMatchObject(answer)
}
