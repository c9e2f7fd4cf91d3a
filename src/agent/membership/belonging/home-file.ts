/** Keeps a client agent's cluster in `serf/cluster.json`. */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import pLimit from 'p-limit'
import { replaceFile } from '../../../system/files/replace-file.ts'
import { fileWrites } from '../../../system/files/write-queue.ts'
import type { Logger } from '../../../base/logger.ts'
import type { AgentConfig } from '../../../config/config.ts'

export interface Home {
  readonly cluster: string
  /** The gossip addresses of its servers, including failed ones. */
  readonly servers: readonly string[]
  /** When one of them last replied, by this agent's wall clock. */
  readonly heardAtMs: number
  /** The join entries that have last led to this cluster. See `HomeFile`. */
  readonly entries: readonly string[]
  /** The cluster that this agent came from. */
  readonly former?: string | undefined
  /** The address at which its server last reported a running copy of itself, which has the same ID. */
  readonly copy?: string | undefined
}

export interface HomeFile {
  readonly loaded: Home | undefined
  /** A digest of each entry of `retry_join`, together with the gossip key. Entries for clouds may contain secrets. */
  readonly entries: readonly string[]
  save(home: Home): Promise<void>
}

interface Stored extends Partial<Home> {
  readonly node?: string
  /** Until 0.11.0: one digest of all join entries. */
  readonly joining?: string
  /** Until 0.11.0: the IDs of other clusters, and `ID ADDRESS` of copied servers. */
  readonly excluded?: readonly string[]
}

type Settings = Pick<AgentConfig, 'server' | 'dataDir' | 'retryJoin' | 'gossip'>

const digest = (value: unknown): string => hash('sha256', JSON.stringify(value), 'base64')

/** A server stores nothing here. Its cluster is that of its Raft data. */
export function openHomeFile(config: Settings, node: string, log: Logger): HomeFile {
  const entries = config.retryJoin.map((entry) => digest([entry, config.gossip.encryptKey?.reveal()]))
  if (config.server || config.dataDir === undefined)
    return { loaded: undefined, entries, save: async () => {} }
  const file = join(config.dataDir, 'serf', 'cluster.json')
  const saves = pLimit(1)
  const save = (home: Home): Promise<void> =>
    saves(() => fileWrites.run(file, () => replaceFile(file, JSON.stringify({ ...home, node })))).catch(
      (error: unknown) => log.warn("could not save this agent's cluster", { file, error: String(error) }),
    )
  return {
    loaded: readHome(file, { node, entries, joining: digest(config.retryJoin.toSorted()) }),
    entries,
    save,
  }
}

/** Undefined if the file is missing or damaged. The join addresses then decide. */
function readHome(
  file: string,
  own: Required<Pick<Stored, 'node' | 'entries' | 'joining'>>,
): Home | undefined {
  try {
    const stored = JSON.parse(readFileSync(file, 'utf8')) as Stored
    const {
      cluster,
      former,
      node = own.node,
      servers = [],
      // A file of 0.11.0 does not tell, and doubt means staying.
      heardAtMs = Date.now(),
      entries = stored.joining === own.joining ? own.entries : [],
      copy = stored.excluded?.findLast((ban) => ban.includes(' '))?.split(' ')[1],
    } = stored
    const isValid =
      [cluster, ...servers, ...entries].every((each) => typeof each === 'string') && heardAtMs >= 0
    // A machine image with a new node ID is a new agent.
    return cluster && isValid && node === own.node
      ? { cluster, former, servers, heardAtMs, entries, copy }
      : undefined
  } catch {
    return undefined
  }
}
