/** Which release an agent runs, according to its tags in gossip. */

type Tags = Readonly<Record<string, string>>

/** `0.12.0`, or `Consul 1.21.4` for an agent of Consul; empty without an agent. */
export function releaseOf({ proconsul, build = '', format }: Tags): string {
  if (proconsul) return proconsul
  const [version] = build.split(':')
  return version && format === undefined ? `Consul ${version}` : ''
}

/** The newest release of Proconsul among them. */
export function newestRelease(agents: readonly Tags[]): string {
  const releases = agents.map(releaseOf).filter((release) => /^\d/.test(release))
  return releases.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1) ?? ''
}
