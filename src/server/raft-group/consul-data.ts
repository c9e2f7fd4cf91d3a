/** Detects data directories of Consul servers. The formats of their logs and snapshots are not supported. */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'

/** The files of Consul's Raft log, as paths relative to `dataDir`. */
function findConsulData(dataDir: string): string[] {
  const snapshots = join(dataDir, 'raft', 'snapshots')
  // Each Consul snapshot is a directory, while each of ours is a file.
  const hasSnapshots =
    existsSync(snapshots) &&
    readdirSync(snapshots).some((name) => existsSync(join(snapshots, name, 'meta.json')))
  return [
    ...['raft/raft.db', 'raft/wal'].filter((path) => existsSync(join(dataDir, path))),
    ...(hasSnapshots ? ['raft/snapshots'] : []),
  ]
}

/**
 * Throws `agent.cannot-start` instead of forming an empty cluster where an operator expects the data of Consul. If
 * the directory also contains a log of ours, that one is used.
 */
export function refuseConsulData(dataDir: string): void {
  const files = findConsulData(dataDir).join(', ')
  if (files === '' || existsSync(join(dataDir, 'raft', 'CURRENT'))) return
  throw failure('agent.cannot-start', {
    reason:
      `${dataDir} contains the data of a Consul server (${files}), which Proconsul cannot read; nothing in it was changed. ` +
      "To keep the keys, start Consul again, run 'consul kv export > kv.json', start Proconsul with an empty " +
      "-data-dir, then 'proconsul kv import @kv.json'. To start without them, just use another -data-dir",
  })
}

/** For a directory that `refuseConsulData` has accepted, which runs before the agent has a log. */
export function warnOfConsulData(dataDir: string, log: Logger): void {
  const files = findConsulData(dataDir).join(', ')
  if (files !== '')
    log.warn('the data directory also contains the log of a Consul server, which is ignored', {
      dataDir,
      files,
    })
}
