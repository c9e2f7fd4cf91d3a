/** Finds services by addresses, IDs and metadata of their instances. The page does not have those, so the agent searches. */
import { useEffect, useMemo, useState } from 'preact/hooks'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'

/** Time without typing before the agent searches. */
const searchDelayMs = 250

/** The names of the services found so far. */
export function useInstanceSearch(words: string): ReadonlySet<string> {
  const [search, setSearch] = useState(words.trim())
  useEffect(() => {
    const timer = setTimeout(() => setSearch(words.trim()), searchDelayMs)
    return () => clearTimeout(timer)
  }, [words])
  const { value } = useLive(search !== '' && request('GET /v1/internal/ui/services', { query: { search } }))
  return useMemo(() => new Set(value?.map(({ Name }) => Name)), [value])
}
