/** The peers of the namespace shown, with their shared names. */
import { useMemo } from 'preact/hooks'
import type { PeerSummary, SharedName } from '../../sdk/src/gen/api.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request, type QueryOf } from '../data/request.ts'
import { sharedNamesOf, type Imported } from './imports.ts'

const none: readonly PeerSummary[] = []

export const usePeerSummaries = (query: QueryOf<'GET /v1/internal/ui/peers'> = {}): Live<PeerSummary[]> =>
  useOptional(request('GET /v1/internal/ui/peers', { query }), 3_000)

/** A gateway may answer a path that it does not know with JSON of its own. */
export const peersIn = ({ value }: Live<PeerSummary[]>): readonly PeerSummary[] =>
  Array.isArray(value) ? value : none

export function useSharedNames(): readonly Imported<SharedName>[] {
  const peers = peersIn(usePeerSummaries())
  return useMemo(() => sharedNamesOf(peers), [peers])
}
