/** The metadata of instances and nodes. */
import type { ComponentChildren } from 'preact'
import { sentence, verbatim } from '../parts/language.tsx'

interface MetadataProps {
  readonly meta: Readonly<Record<string, string>> | null
}

export function Metadata({ meta }: MetadataProps): ComponentChildren {
  const entries = Object.entries(meta ?? {}).filter(([, value]) => value !== '')
  if (entries.length === 0) return null
  return (
    <dl class="labels">
      {entries.map(([name, value]) => (
        <div key={name}>
          <dt>{verbatim(name)}</dt>
          <dd>{verbatim(value)}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Where an instance comes from, according to the metadata that the Kubernetes sync, Nomad and others write. */
export function ExternalSource({ meta }: MetadataProps): ComponentChildren {
  const {
    'external-source': source,
    'external-k8s-ns': namespace,
    'external-k8s-ref-kind': kind,
    'external-k8s-ref-name': pod,
  } = meta ?? {}
  if (!source) return null
  if (!namespace) return <small class="origin">{sentence('fromSource', { source })}</small>
  return (
    <small class="origin">
      {kind === 'Pod' && pod
        ? sentence('fromPod', { pod, namespace })
        : sentence('fromNamespace', { namespace })}
    </small>
  )
}
