/** How the catalog marks an instance as a container. The Docker feature writes these marks, and the history reads them. */
import type { ServiceData } from './records.ts'

/** This metadata holds the ID of the container. It is saved with the service, so a restarted agent can read it too. */
export const ownerKey = 'proconsul-container'

export const ownerOf = ({ meta }: ServiceData): string | undefined => meta?.[ownerKey]

/** The health history recognizes a starting container by this `HEALTHCHECK` output, so it must never change. */
export const startingOutput = 'Docker reports that the container is starting'

/** The equivalent output for a pod's check, which the Kubernetes feature writes. */
export const podStartingOutput = 'Kubernetes reports that the pod is starting'
