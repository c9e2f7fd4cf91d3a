/** Which release an agent runs, according to its tags in gossip. */

/** @typedef {Readonly<Record<string, string>>} Tags */

/** What Proconsul reports as `build` until 0.2.0, which has no tag for its own version. */
const oldBuild = '1.22.0:'
/** Releases without a version tag, by format level. @type {Readonly<Record<string, string>>} */
const oldReleases = { '': '0.1.0', 2: '0.2.0' }

/** `0.3.0`, or `Consul 1.21.4` for an agent of Consul; empty without an agent. @param {Tags} tags */
export function releaseOf({ proconsul, build = '', format = '' }) {
  if (proconsul) return proconsul
  if (build === oldBuild) return oldReleases[format] ?? ''
  const [version] = build.split(':')
  return version ? `Consul ${version}` : ''
}

/** The newest release of Proconsul among them. @param {readonly Tags[]} agents */
export function newestRelease(agents) {
  const releases = agents.map(releaseOf).filter((release) => /^\d/.test(release))
  return releases.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1) ?? ''
}
