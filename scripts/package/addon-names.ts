/** The native parts of `classic-level` that packages contain, and their names in that library. */
export const addons: Readonly<Record<string, string>> = {
  'linux-x64': 'linux-x64/classic-level.node',
  'linux-x64-musl': 'linux-x64/classic-level.musl.node',
  'linux-arm64': 'linux-arm64/classic-level.armv8.node',
  darwin: 'darwin-x64+arm64/classic-level.node',
  'win32-x64': 'win32-x64/classic-level.node',
}

/** The image has a copy here, because a read-only container may have no folder that is both writable and executable. */
export const installedAddon = '/usr/local/lib/proconsul/classic-level.node'

/** Throws if there is none for this system. */
export function addonFor(platform: string, arch: string, isMusl: boolean): string {
  const name = platform === 'darwin' ? platform : `${platform}-${arch}${isMusl ? '-musl' : ''}`
  if (Object.hasOwn(addons, name)) return `${name}.node`
  throw new Error(
    `servers cannot run on ${name}, because the storage library only exists for ${Object.keys(addons).join(', ')}; run the server in the container image`,
  )
}
