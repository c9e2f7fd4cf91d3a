/** The systems that archives are built for. */
export interface Platform {
  /** Name of the architecture in Consul's archives and in Debian. */
  readonly name: string
  /** Its name in the official archives of Node.js. */
  readonly system: string
  /** Name of its file in `dist/`. */
  readonly addon: string
}

export const platforms: readonly Platform[] = [
  { name: 'linux_amd64', system: 'linux-x64', addon: 'linux-x64.node' },
  { name: 'linux_arm64', system: 'linux-arm64', addon: 'linux-arm64.node' },
  { name: 'darwin_amd64', system: 'darwin-x64', addon: 'darwin.node' },
  { name: 'darwin_arm64', system: 'darwin-arm64', addon: 'darwin.node' },
  { name: 'windows_amd64', system: 'win-x64', addon: 'win32-x64.node' },
]

export function platformNamed(name: string): Platform {
  const platform = platforms.find((each) => each.name === name)
  if (platform) return platform
  throw new Error(
    `There is no release for '${name}', only for ${platforms.map((each) => each.name).join(', ')}`,
  )
}

/** The one of this machine. */
export const ownPlatform: Platform | undefined = platforms.find(
  ({ system }) => system === `${process.platform.replace('win32', 'win')}-${process.arch}`,
)

export const isForWindows = ({ system }: Platform): boolean => system.startsWith('win-')
