/** Mesh writes. The agent may accept a write with warnings, which the next view shows. */
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { send } from '../data/client.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { say } from '../parts/language.tsx'
import { navigate, visit } from '../parts/navigation.ts'

/** The warnings of the last write, with the visit that shows them. */
const warnings = signal<{ visitId: number; texts: readonly string[] }>({ visitId: 0, texts: [] })

/** Resolves with false if the `?cas` check failed. */
export async function write(change: ApiRequest<unknown>): Promise<boolean> {
  const result = await send(change, (headers) => {
    warnings.value = {
      visitId: visit.value.id,
      texts: JSON.parse(headers.get('X-Proconsul-Warnings') ?? '[]'),
    }
  })
  return result !== false
}

/** Call it before a write. Its result opens the next view with the write's warnings, unless the user has left meanwhile. */
export function prepareRedirect(): (url: string) => void {
  const from = visit.value
  return (url) => {
    if (visit.value !== from) return
    navigate(url)
    warnings.value = { ...warnings.value, visitId: visit.value.id }
  }
}

export function WriteWarnings(): ComponentChildren {
  const { visitId, texts } = warnings.value
  if (visitId !== visit.value.id || texts.length === 0) return undefined
  return (
    <div class="notice warning warnings" role="status">
      <b>{say('savedWithWarnings')}</b>
      <ul lang="en">
        {texts.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
    </div>
  )
}

/** Uses check-and-set with this index; 0 creates a new entry. */
export const putEntry = (text: string, cas: number): Promise<boolean> =>
  write(request('PUT /v1/config', { query: { cas }, rawBody: text }))
