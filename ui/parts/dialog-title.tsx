import type { ComponentChildren } from 'preact'
import { useDatacenters } from '../data/cluster.ts'
import { otherDatacenter } from './addresses.ts'
import { sentence, verbatim } from './language.tsx'

interface Props {
  readonly title: string
  /** Other datacenters may replicate the record. */
  readonly isReplicated?: boolean | undefined
}

/** Names the datacenter, because all of them have the same views, and often the same keys. */
export function DialogTitle({ title, isReplicated }: Props): ComponentChildren {
  const all = useDatacenters() ?? []
  const name = otherDatacenter() || all[0]
  const text = isReplicated && all.length > 1 ? 'inDatacenterAndReplicas' : 'inNamedDatacenter'
  return (
    <>
      <h2 id="question">{title}</h2>
      {name && <p class="where">{sentence(text, { name: <b>{verbatim(name)}</b> })}</p>}
    </>
  )
}
