/** Consul's clients mark the keys of a semaphore with these flags. */
export const semaphoreFlags = 0xe0f69a2baa414de0n
