/** Which release an agent runs, according to its tags in gossip. */

type Tags = Readonly<Record<string, string>>

/** What Proconsul reports as `build` until 0.2.0, which has no tag for its own version. */
const oldBuild = '1.22.0:'
/** Releases without a version tag, by format level. */
const oldReleases: Readonly<Record<string, string>> = { '': '0.1.0', 2: '0.2.0' }

/** `0.3.0`, or `Consul 1.21.4` for an agent of Consul; empty without an agent. */
export function releaseOf({ proconsul, build = '', format = '' }: Tags): string {
  if (proconsul) return proconsul
  if (build === oldBuild) return oldReleases[format] ?? ''
  const [version] = build.split(':')
  return version ? `Consul ${version}` : ''
}

/** The newest release of Proconsul among them. */
export function newestRelease(agents: readonly Tags[]): string {
  const releases = agents.map(releaseOf).filter((release) => /^\d/.test(release))
  return releases.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1) ?? ''
}
