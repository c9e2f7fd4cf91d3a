/** Tells an agent's node from an external one. Every agent sets this key with its first write. */
export const isOfAgent = ({
  meta,
}: {
  readonly meta?: Readonly<Record<string, string>> | undefined
}): boolean => meta?.['consul-network-segment'] !== undefined
