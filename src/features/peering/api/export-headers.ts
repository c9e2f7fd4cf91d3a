/** On `/v1/exported-services` in a secondary datacenter, where nothing can be added to the entry. */
export const primaryDatacenterHeader = 'X-Proconsul-Primary-Datacenter'
/** Beside it, if the secondary has an entry of its own that applies. */
export const ownEntryHeader = 'X-Proconsul-Own-Exports'
