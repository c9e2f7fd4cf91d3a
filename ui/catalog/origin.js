/** Where an instance comes from, according to the metadata that the Kubernetes sync, Nomad and others write. */
import { h } from '../parts/dom.js'
import { sentence } from '../parts/language.js'

/** @param {Readonly<Record<string, string>> | null} meta */
export function originOf(meta) {
  const {
    'external-source': source,
    'external-k8s-ns': namespace,
    'external-k8s-ref-kind': kind,
    'external-k8s-ref-name': pod,
  } = meta ?? {}
  if (!source) return false
  if (!namespace) return h('small.origin', sentence('fromSource', { source }))
  return h(
    'small.origin',
    kind === 'Pod' && pod
      ? sentence('fromPod', { pod, namespace })
      : sentence('fromNamespace', { namespace }),
  )
}
