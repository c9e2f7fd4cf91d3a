/** Data that the shell and the views share. */
import type { RaftConfiguration } from '../../sdk/src/gen/api.ts'
import { useLive, type Live } from './live.ts'
import { request } from './request.ts'

/** The servers of the datacenter being shown. Polls often enough to show an election. */
export const useCluster = (): Live<RaftConfiguration> =>
  useLive(request('GET /v1/operator/raft/configuration'), { intervalMs: 500, isQuiet: true })

/** The agent's own datacenter comes first. */
export const useDatacenters = (): readonly string[] | undefined =>
  useLive(request('GET /v1/catalog/datacenters'), { intervalMs: 10_000, isQuiet: true, isLocal: true }).value
