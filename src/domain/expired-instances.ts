/** What agents and cluster services agree on about an instance that was deregistered because its TTL had expired. */

/** For this long, a heartbeat restores the instance. */
export const restorableMs = 86_400_000

interface Listening {
  readonly name: string
  readonly address: string
  readonly port: number
}

/** A registration with the same endpoint replaces the instance. Undefined without a port, since many instances may have none. */
export function endpointOf({ name, address, port }: Listening, nodeAddress: string): string | undefined {
  return port === 0 ? undefined : `${port} ${address || nodeAddress} ${name}`
}
