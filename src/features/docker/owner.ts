import type { ServiceData } from '../../state/records.ts'

/** This metadata holds the ID of the container. It is saved with the service, so it also tells a restarted agent. */
export const ownerKey = 'proconsul-container'

export const ownerOf = ({ meta }: ServiceData): string | undefined => meta?.[ownerKey]
