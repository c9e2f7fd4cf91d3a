/** Finds services by addresses, IDs and metadata of their instances. The page does not have those, so the agent searches. */
import { useMemo } from 'preact/hooks'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { useSettled } from '../parts/settled.ts'

/** The names of the services found so far. */
export function useInstanceSearch(words: string): ReadonlySet<string> {
  const search = useSettled(words.trim())
  const { value } = useLive(search !== '' && request('GET /v1/internal/ui/services', { query: { search } }))
  return useMemo(() => new Set(value?.map(({ Name }) => Name)), [value])
}
