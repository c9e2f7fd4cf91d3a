/** Which objects in Kubernetes belong to an export, and how they are marked. Pure. */
import {
  annotationPrefix,
  datacenterAnnotation,
  ownerAnnotation,
  type Identity,
  type Metadata,
  type Service,
} from './objects.ts'

/** The owner is the datacenter and the node, whichever agent holds the lock. */
export interface Site {
  readonly datacenter: string
  readonly node: string
  readonly namespace: string
  /** Whether we own this node's objects that have no datacenter annotation, as created by 0.5.0. */
  readonly ownsUnmarked: boolean
}

const managedByLabel = 'app.kubernetes.io/managed-by'
const syncAnnotation = `${annotationPrefix}service-sync`

const isOfNode = ({ owner }: Identity, { node }: Site): boolean => owner?.toLowerCase() === node.toLowerCase()

/** A slice without a datacenter annotation belongs to the datacenter of its `service`. */
export function isOwn(object: Identity, site: Site, service?: Service): boolean {
  const datacenter = object.datacenter ?? service?.datacenter
  return (
    isOfNode(object, site) && (datacenter === undefined ? site.ownsUnmarked : datacenter === site.datacenter)
  )
}

export const marksOf = ({ node, datacenter }: Site): Pick<Metadata, 'labels' | 'annotations'> => ({
  labels: { [managedByLabel]: 'proconsul' },
  annotations: { [ownerAnnotation]: node, [datacenterAnnotation]: datacenter, [syncAnnotation]: 'false' },
})

/** Removes our marks from a Service that someone else has taken over. Everything from their manifest is preserved. */
export function withoutMarks(metadata: Metadata): Metadata {
  const [labels, annotations] = [{ ...metadata.labels }, { ...metadata.annotations }]
  const applied = JSON.stringify([
    annotations['kubectl.kubernetes.io/last-applied-configuration'],
    metadata.managedFields?.filter(({ operation }) => operation === 'Apply'),
  ])
  if (labels[managedByLabel] === 'proconsul') delete labels[managedByLabel]
  if (annotations[syncAnnotation] === 'false' && !applied.includes(syncAnnotation))
    delete annotations[syncAnnotation]
  delete annotations[ownerAnnotation]
  delete annotations[datacenterAnnotation]
  return { ...metadata, labels, annotations }
}

/** Explains why a Service's name is not available for an export. */
export function conflictWith(service: Service, site: Site): string {
  const { namespace, name, datacenter, hasOwnTarget } = service
  const reason = hasOwnTarget
    ? `the Service ${namespace}/${name} has a selector or an external name, so it has another owner; remove the tag from the instances, or rename one of them`
    : isOfNode(service, site)
      ? `the datacenter ${datacenter} exports the Service ${namespace}/${name}; give each datacenter its own kubernetes.export_namespace, or delete that Service if the other is gone`
      : `someone else created the Service ${namespace}/${name}; delete that, or rename one of them`
  return `The service ${name} is not exported: ${reason}`
}
