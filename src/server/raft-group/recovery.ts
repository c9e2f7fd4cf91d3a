/**
 * After a permanent loss of most servers, an operator sets the new Raft group. As in Consul, this is done with a file
 * `peers.json` beside the log, which is read at the start and removed when the group works.
 */
import { existsSync, readFileSync } from 'node:fs'
import { chmod, chown, readFile, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import pLimit from 'p-limit'
import { parseAddress } from '../../base/address.ts'
import { failure } from '../../base/failure.ts'
import { silentLogger, type Logger } from '../../base/logger.ts'
import { parseJson } from '../../formats/json.ts'
import { decodeText } from '../../formats/text.ts'
import {
  FileSnapshotStore,
  DiskLog,
  damageOf,
  type Configuration,
  type RaftServer,
  type Server,
} from '../../raft/index.ts'
import { replaceFile } from '../../system/files/replace-file.ts'

export const peersFileIn = (dataDir: string): string => join(dataDir, 'raft', 'peers.json')

/** Undefined if there is no such file. Throws `agent.cannot-start` if the file is invalid. */
export function readPeersFile(dataDir: string, self: string): Configuration | undefined {
  const file = peersFileIn(dataDir)
  if (!existsSync(file)) return undefined
  const refuse = (reason: string): Error => failure('agent.cannot-start', { reason: `${file}: ${reason}` })
  let listed: unknown
  try {
    listed = parseJson(decodeText(readFileSync(file)))
  } catch (error) {
    throw refuse((error as Error).message)
  }
  const servers = Array.isArray(listed) ? listed.map(serverOf) : []
  if (servers.length === 0 || servers.includes(undefined)) {
    throw refuse(
      'expected [{"id": "…", "address": "HOST:PORT", "non_voter": false}, …]; ' +
        `remove it, and 'proconsul operator raft recover -data-dir=${dataDir} -apply' writes one`,
    )
  }
  const known = servers as Server[]
  const ids = new Set(known.map(({ id }) => id))
  if (ids.size < known.length) throw refuse('a server is listed twice')
  if (!known.some(({ voter }) => voter)) throw refuse('no server is a voter')
  if (!ids.has(self)) throw refuse(`this server (${self}) is missing; add it, or remove the file`)
  return { servers: known }
}

/** Case does not matter, so output of `/v1/operator/raft/configuration` also works. */
function serverOf(value: unknown): Server | undefined {
  const fields = Object.entries(value ?? {}).map(([name, field]) => [name.toLowerCase(), field] as const)
  const {
    id,
    address,
    voter = true,
    ...rest
  } = Object.fromEntries(fields) as Readonly<Record<string, unknown>>
  const { non_voter: nonVoter = !voter } = rest
  if (typeof id !== 'string' || id === '' || typeof address !== 'string' || typeof nonVoter !== 'boolean') {
    return undefined
  }
  return parseAddress(address, 0)?.port ? { id: id.toLowerCase(), address, voter: !nonVoter } : undefined
}

/**
 * The file stays until then, because a server that restarts earlier must know the new group too. The leader writes
 * the group to the log, which replicates it to the others.
 */
export function finishRecovery(
  raft: RaftServer,
  recovered: Configuration,
  { dataDir, log }: { readonly dataDir: string; readonly log: Logger },
): void {
  let isDone = false
  const finish = async (): Promise<void> => {
    const { role, ready, leader, configuration } = raft.status()
    const isWritten = configuration !== recovered
    // A follower waits for the leader to write it. If the leader is lost before, the next leader does.
    if (isDone || leader === undefined || (role === 'leader' ? !ready : !isWritten)) return
    try {
      if (!isWritten) await raft.changeConfiguration(recovered)
      await raft.readBarrier(Number.POSITIVE_INFINITY)
      await rm(peersFileIn(dataDir), { force: true })
      isDone = true
      forget()
      log.info('recovered from peers.json; removing the file', {
        servers: recovered.servers.map(({ id }) => id),
      })
    } catch (error) {
      log.warn('recovery from peers.json has not finished yet', { error: String(error) })
    }
  }
  // Runs one at a time. A change during a run may be the reason why it failed.
  const attempts = pLimit(1)
  void attempts(finish)
  const forget = raft.onStatus(() => void attempts(finish))
}

/** The remaining data of a stopped server. */
export interface RaftData {
  readonly dataDir: string
  readonly id: string
  readonly lastIndex: number
  readonly lastTerm: number
  /** A majority certainly had all entries up to this index. */
  readonly commit: number
  readonly servers: readonly Server[]
}

/**
 * Throws an error message if the directory contains no log, the log is damaged, or an agent has it open.
 * `datacenter`: undefined accepts any.
 */
export async function readRemains(dataDir: string, datacenter: string | undefined): Promise<RaftData> {
  const folder = join(dataDir, 'raft')
  if (!existsSync(join(folder, 'CURRENT'))) {
    const remedy = 'use the -data-dir of a server that was part of the cluster'
    throw failure('raft.log-unusable', { folder, reason: 'there is none', remedy })
  }
  const id = (await readFile(join(dataDir, 'node-id'), 'utf8')).trim().toLowerCase()
  return asItsOwner(folder, () => readLog({ dataDir, folder, id, datacenter }))
}

interface LogLocation {
  readonly dataDir: string
  readonly folder: string
  readonly id: string
  readonly datacenter: string | undefined
}

async function readLog({ dataDir, folder, id, datacenter }: LogLocation): Promise<RaftData> {
  const store = new DiskLog(folder, { node: id, cluster: datacenter })
  try {
    const { lastIndex, commit, configuration } = await store.open()
    const lastTerm = await store.term(lastIndex)
    const snapshot = await new FileSnapshotStore(join(folder, 'snapshots'), silentLogger).newest()
    // The log no longer contains the group if a snapshot does.
    const { servers } =
      configuration.servers.length > 0 ? configuration : (snapshot?.configuration ?? configuration)
    return { dataDir, id, lastIndex, lastTerm, commit, servers }
  } catch (error) {
    const reason = damageOf(error)
    if (reason === undefined) throw error
    const remedy =
      'recover from another server if one is intact. Otherwise start this agent once: it sets the damaged part aside, ' +
      'and its writes are lost. Then stop it and repeat this command, or follow its message if it is the only server'
    throw failure('raft.log-unusable', { folder, reason, remedy })
  } finally {
    await store.close()
  }
}

/** Takes effect at the next start of the agent with this data directory. */
export async function writePeersFile(dataDir: string, servers: readonly Server[]): Promise<void> {
  const listed = servers.map(({ id, address, voter }) => ({ id, address, non_voter: !voter }))
  const text = `${JSON.stringify(listed, undefined, 2)}\n`
  await asItsOwner(join(dataDir, 'raft'), () => replaceFile(peersFileIn(dataDir), text))
}

/**
 * Operators run this as root, while the agent runs as another user. Opening a log creates new files, which get the owner and the
 * permissions of the directory.
 */
async function asItsOwner<T>(folder: string, run: () => Promise<T>): Promise<T> {
  const { uid, gid, mode } = await stat(folder)
  try {
    return await run()
  } finally {
    const isRoot = process.geteuid?.() === 0
    const entries = isRoot ? await readdir(folder, { withFileTypes: true, recursive: true }) : []
    for (const entry of entries) {
      const path = join(entry.parentPath, entry.name)
      if ((await stat(path)).uid === uid) continue
      await chown(path, uid, gid)
      if (entry.isFile()) await chmod(path, mode & 0o666)
    }
  }
}
