/** What the servers said about a saved record, such as that one of its policies takes away another's rights. */
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { sendWarned } from '../data/client.ts'
import type { ApiRequest } from '../data/request.ts'
import type { AccessRecord } from './kinds.ts'

/** It outlives the view, because a new record opens at its own address. */
const last = signal<{ saved: AccessRecord; warnings: readonly string[] }>()

export async function saveRecord(write: ApiRequest<AccessRecord>): Promise<AccessRecord> {
  const outcome = await sendWarned(write)
  last.value = outcome
  return outcome.saved
}

export function SaveWarnings({ record }: { record: AccessRecord }): ComponentChildren {
  const warnings = last.value?.saved.ModifyIndex === record.ModifyIndex ? last.value?.warnings : undefined
  const box = useRef<HTMLDivElement>(null)
  // The Save button is at the end of a long form.
  useLayoutEffect(() => {
    box.current?.scrollIntoView({ block: 'center' })
  }, [warnings])
  if (!warnings?.length) return undefined
  return (
    <div ref={box} role="status" lang="en">
      {warnings.map((text) => (
        <p key={text} class="notice warning">
          {text}
        </p>
      ))}
    </div>
  )
}
