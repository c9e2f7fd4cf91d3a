/** Reads a Service's annotations: whether to register it, and with which instance settings. Pure. */
import { metadataFault, metadataPairsMax } from '../../domain/metadata.ts'
import { sourceMeta } from './marks.ts'
import { annotationPrefix, type Service } from './objects.ts'
import type { KubernetesSettings } from './settings.ts'

/** What all instances of a Service have in common. */
export interface Template {
  readonly name: string
  readonly tags: readonly string[]
  readonly meta: Readonly<Record<string, string>>
  readonly weight: number
  /** A name among the ports of the Service, or a number. */
  readonly defaultPort: string | number | undefined
}

/** Receives a description of a problem with the Service, including the remedy. */
export type Report = (problem: string) => void

const metaPrefix = 'service-meta-'
const known = new Set(['service-sync', 'service-name', 'service-port', 'service-tags', 'service-weight'])
/** Other Consul annotations with the same prefix. */
const meshAnnotations = /^service-(?:ignore|metrics-)/
/** Leaves room for the pod metadata that each instance adds. */
const metaPairsMax = metadataPairsMax - 5
const tagsLengthMax = 16_384
const nameLengthMax = 255
const numberMax = 65_535

export const isInNamespaces = (
  namespace: string,
  { namespaces, excludeNamespaces }: KubernetesSettings,
): boolean =>
  !excludeNamespaces.includes(namespace) && (namespaces.length === 0 || namespaces.includes(namespace))

export function isSelected(service: Service, settings: KubernetesSettings, report: Report): boolean {
  const { namespace, type, owner } = service
  if (owner !== undefined || type === 'ExternalName') return false
  if (type === 'ClusterIP' && !settings.registerClusterIp) return false
  if (!isInNamespaces(namespace, settings)) return false
  return (
    reader(service, report)('service-sync', booleanOf, 'use "true" or "false"') ?? settings.registerByDefault
  )
}

/** Undefined if the Service cannot be registered. */
export function templateOf(
  service: Service,
  settings: KubernetesSettings,
  report: Report,
): Template | undefined {
  const read = reader(service, report)
  for (const key of service.annotations.keys()) {
    if (
      key.startsWith('service-') &&
      !known.has(key) &&
      !key.startsWith(metaPrefix) &&
      !meshAnnotations.test(key)
    )
      read(key, () => undefined, `it is unknown; use ${[...known].join(', ')} or ${metaPrefix}KEY`)
  }
  const names = service.ports.map((port) => port.name).filter(Boolean)
  const suffix = settings.namespaceSuffix ? `-${service.namespace}` : ''
  const portRemedy = `use a number from 1 to ${numberMax}${names.map((each) => `, or "${each}"`).join('')}`
  const name =
    read('service-name', nameOf, `use 1 to ${nameLengthMax} characters, without spaces or slashes`) ??
    `${settings.servicePrefix ?? ''}${service.name}${suffix}`
  if (name.toLowerCase() === 'consul') {
    report(
      `it is left out, because the name ${name} belongs to the servers; set ${annotationPrefix}service-name to another`,
    )
    return undefined
  }
  return {
    name,
    tags: [settings.tag, ...(read('service-tags', tagsOf, `use at most ${tagsLengthMax} characters`) ?? [])],
    meta: metaOf(service, read),
    weight: read('service-weight', numberOf, `use a number from 1 to ${numberMax}`) ?? 1,
    defaultPort: read('service-port', (text) => (names.includes(text) ? text : numberOf(text)), portRemedy),
  }
}

/** Returns undefined if the annotation is absent or `parse` rejects it. */
type Read = <T>(key: string, parse: (text: string) => T | undefined, remedy: string) => T | undefined

function reader({ annotations }: Service, report: Report): Read {
  return (key, parse, remedy) => {
    const text = annotations.get(key)
    if (text === undefined) return undefined
    const value = parse(text.trim())
    if (value === undefined)
      report(
        `the annotation ${annotationPrefix}${key}: ${JSON.stringify(text.slice(0, 64))} is ignored; ${remedy}`,
      )
    return value
  }
}

/** The spellings that Go accepts. */
function booleanOf(text: string): boolean | undefined {
  if (/^(?:1|t|true)$/i.test(text)) return true
  return /^(?:0|f|false)$/i.test(text) ? false : undefined
}

function numberOf(text: string): number | undefined {
  const number = /^\d+$/.test(text) ? Number(text) : 0
  return number >= 1 && number <= numberMax ? number : undefined
}

const nameOf = (text: string): string | undefined =>
  text.length <= nameLengthMax && /^[^\s/]+$/.test(text) ? text : undefined

function tagsOf(text: string): readonly string[] | undefined {
  if (text.length > tagsLengthMax) return undefined
  return text.split(/(?<!\\),/).flatMap((tag) => tag.replaceAll('\\,', ',').trim() || [])
}

function metaOf({ namespace, annotations, ports }: Service, read: Read): Template['meta'] {
  const meta = new Map(Object.entries({ ...sourceMeta, 'external-k8s-ns': namespace }))
  for (const [annotation, value] of annotations) {
    if (!annotation.startsWith(metaPrefix)) continue
    const key = annotation.slice(metaPrefix.length)
    const fault = /^external-(?:source$|k8s-)/.test(key)
      ? 'the agent sets this key; choose another'
      : meta.size >= metaPairsMax
        ? `an instance can have at most ${metaPairsMax - 2} such pairs`
        : metadataFault(key, value)
    if (fault === undefined) meta.set(key, value)
    else read(annotation, () => undefined, fault)
  }
  for (const { name, port } of ports) {
    if (meta.size < metaPairsMax && !meta.has(`port-${name}`)) meta.set(`port-${name}`, String(port))
  }
  return Object.fromEntries(meta)
}
