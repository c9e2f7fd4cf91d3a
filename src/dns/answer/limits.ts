/** Bounds on the work for one query. */

/** Over TCP, the length of a message has 16 bits. */
export const tcpBytesMax = 65_535
export const aliasesMax = 3
/**
 * The instances that one query may examine behind aliases and targets, each of which can lead to thousands of others. Resolvers look up
 * the remaining names themselves.
 */
export const behindMax = 20_000
/** Likewise for the TXT records of the nodes behind aliases. */
export const metaBytesMax = 1024 * 1024
export const nameServersMax = 3
/**
 * More do not fit into a message of 64 KiB: an address takes at least 16 bytes, and an SRV record with its address 48.
 */
export const addressesMax = 4_096
export const srvMax = 1_365
