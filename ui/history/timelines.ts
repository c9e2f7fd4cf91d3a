/** The timelines of services, instances or nodes. There are none while the servers keep no history. */
import { useMemo } from 'preact/hooks'
import type { Timeline } from '../../sdk/src/gen/api.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request, type QueryOf } from '../data/request.ts'

export interface Timelines {
  readonly source: Live<Timeline[]>
  /** The request has succeeded or been rejected. */
  readonly isLoaded: boolean
  readonly all: readonly Timeline[] | undefined
  readonly ofService: (name: string) => Timeline | undefined
  /** Without an ID, returns the node's own timeline. */
  readonly on: (node: string, id?: string) => Timeline | undefined
}

const keyOf = (node: string, name: string): string =>
  `${node.toLowerCase()}\n${node === '' ? name.toLowerCase() : name}`

/** @param intervalMs polls instead of keeping a connection */
export function useTimelines(
  query: QueryOf<'GET /v1/health/timelines'> | false,
  intervalMs?: number,
): Timelines {
  const source = useOptional(query && request('GET /v1/health/timelines', { query }), intervalMs)
  return useMemo(() => {
    const all = source.value
    let byKey: ReadonlyMap<string, Timeline> | undefined
    const on = (node: string, id = ''): Timeline | undefined => {
      byKey ??= new Map(all?.map((row) => [keyOf(row.Node, row.Node ? row.ServiceID : row.ServiceName), row]))
      return byKey.get(keyOf(node, id))
    }
    return {
      source,
      isLoaded: source.isLoaded || source.error !== '',
      all,
      on,
      ofService: (name) => on('', name),
    }
  }, [source])
}
