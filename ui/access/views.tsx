import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { hasAccessControl, selfWhenKnown } from '../parts/self.ts'
import { DenialsView } from './denials.tsx'
import { AccessHome } from './home.tsx'
import { isKindName } from './kinds.ts'
import { RecordList } from './list.tsx'
import { RecordView } from './record.tsx'

/** `rest` is the path below `access`. */
export function AccessView({ rest: [kind = '', id = ''] }: { rest: readonly string[] }): ComponentChildren {
  // The lists wait for the agent, because it would return 401 if ACLs are disabled.
  const [isReady, setIsReady] = useState(false)
  useLayoutEffect(() => void selfWhenKnown().then(() => setIsReady(true)), [])
  const isView = isKindName(kind) || kind === 'denials'
  if (!isView || hasAccessControl() === false) return <AccessHome />
  if (!isReady) return undefined
  if (kind === 'denials') return <DenialsView />
  if (id === '') return <RecordList kind={kind} />
  return <RecordView kind={kind} id={id === 'new' ? '' : decodeURIComponent(id)} />
}
