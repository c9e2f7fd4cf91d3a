/** Starts the Raft node of a server, with its log, snapshots and transport. */
import { join } from 'node:path'
import type { Server as GrpcServer } from '@grpc/grpc-js'
import type { Stores } from '../../state/namespaces/stores.ts'
import type { Network } from '../../agent/network.ts'
import { hostMemoryBytes } from '../../system/memory.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { Tools } from '../../ports/tools.ts'
import {
  FileSnapshotStore,
  GrpcPeerTransport,
  DiskLog,
  MemoryLogStore,
  MemorySnapshotStore,
  startRaft,
  type RaftServer,
} from '../../raft/index.ts'
import type { StateStore } from '../../state/index.ts'
import { stateMachine } from '../machine.ts'
import type { Agreement } from './agreement/agreement.ts'
import { warnOfConsulData } from './consul-data.ts'
import { saveRecording } from './evidence.ts'
import { markLog, refuseLostLog } from './log-marker.ts'
import { measuredMachine, measuredSnapshots, measuredTransport } from './measured-parts.ts'
import { recordOrigin } from './origin.ts'
import { MeasuredStore } from './raft-metrics.ts'
import { checkRecovery } from './recovery-check.ts'
import { finishRecovery, readPeersFile } from './recovery.ts'
import { watchedSnapshots, type Timeline } from './timeline.ts'
import type { Receipts } from '../receipts/receipts.ts'

export interface RaftNodeParts {
  readonly config: AgentConfig
  readonly nodeId: string
  readonly tools: Tools
  readonly network: Pick<Network, 'servers' | 'credentials' | 'link'>
  readonly grpc: GrpcServer
  readonly state: StateStore
  readonly stores: Stores
  readonly receipts: Receipts
  readonly onFatal: (error: Error) => void
}

interface Observers {
  readonly timeline: Timeline
  readonly agreement: Agreement
  readonly admits: (id: string) => boolean
}

function openTransport(
  { network: { servers, credentials }, state, grpc }: RaftNodeParts,
  { agreement: { mayJoin }, admits }: Observers,
  identity: Readonly<Record<'node' | 'cluster', string>>,
  log: Tools['log'],
): GrpcPeerTransport {
  const addressOf = (id: string, configured: string): string => servers.addressOf(id, configured)
  const clusterId = (): string | undefined => state.metadata('cluster-id')
  const transport = new GrpcPeerTransport(
    { log, addressOf, clusterId, mayJoin, admits, credentials },
    identity,
  )
  transport.addTo(grpc)
  return transport
}

export async function joinRaft(parts: RaftNodeParts, observers: Observers): Promise<RaftServer> {
  const { config, nodeId, onFatal } = parts
  const { timeline, agreement } = observers
  const { clock, random, log, metrics } = parts.tools
  const raftLog = log.child({ area: 'raft' })
  const identity = { node: nodeId, cluster: config.datacenter }
  const transport = openTransport(parts, observers, identity, raftLog)
  const { dataDir } = config
  if (dataDir !== undefined) {
    warnOfConsulData(dataDir, log)
    refuseLostLog({ dataDir, nodeId }, config.bootstrapExpect === 1)
  }
  const folder = dataDir === undefined ? undefined : join(dataDir, 'raft')
  const snapshots =
    folder === undefined
      ? new MemorySnapshotStore()
      : new FileSnapshotStore(join(folder, 'snapshots'), raftLog)
  const tools = { metrics, clock }
  const listed = dataDir === undefined ? undefined : readPeersFile(dataDir, nodeId)
  const repair = { log: raftLog, snapshots, acceptsLoss: listed !== undefined }
  const disk = folder === undefined ? undefined : new DiskLog(folder, identity, { repair })
  const isRecovery =
    listed &&
    disk &&
    dataDir !== undefined &&
    (await checkRecovery({ config, dataDir, nodeId, disk, snapshots, transport, clock, log }, listed))
  const recovered = isRecovery ? listed : undefined
  const raft = await startRaft(
    {
      store: new MeasuredStore(disk ?? new MemoryLogStore(), { ...tools, timeline }),
      snapshots: measuredSnapshots(watchedSnapshots(snapshots, timeline), tools),
      transport: measuredTransport(transport, tools),
      machine: measuredMachine(agreement.samples.watching(stateMachine(parts.stores, parts.receipts)), tools),
      clock,
      random,
      log: raftLog,
      isStateWithheld: agreement.isStateWithheld,
      onDiverged: () => agreement.changes.notify(),
      async keepFiles(reason) {
        const folder = await agreement.files?.keep(reason)
        if (folder)
          raftLog.error('set the Raft data aside; it may hold writes that the cluster lacks', { folder })
      },
      onFatal(error, recording) {
        if (recording && dataDir !== undefined) saveRecording(recording, dataDir, log)
        onFatal(error)
      },
    },
    {
      id: nodeId,
      multiplier: config.raftMultiplier,
      hostBytes: hostMemoryBytes(),
      ...(recovered && { configuration: recovered }),
    },
  )
  agreement.start(raft, transport)
  if (dataDir !== undefined) await markLog({ dataDir, nodeId }, log)
  await recordOrigin(config, nodeId, log)
  if (dataDir !== undefined && recovered) finishRecovery(raft, recovered, { dataDir, log })
  return raft
}
