/** The Node.js inside a package: the one that runs the build, or one from an unpacked official archive. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { runtimeComponent } from './components.ts'
import { platformOf, unusualLibrariesOf, versionOf } from './node-binary.ts'
import type { Part } from './notices.ts'
import { isForWindows, ownPlatform, platformNamed, platforms, type Platform } from './platforms.ts'

export interface Runtime {
  readonly platform: Platform
  readonly program: string
  readonly notice: Part
}

const { node: ownVersion } = process.versions

function remedyFor(platform: Platform): string {
  const archive = `node-v${ownVersion}-${platform.system}.${isForWindows(platform) ? 'zip' : 'tar.gz'}`
  return `unpack ${archive} from https://nodejs.org/dist/v${ownVersion}/, and run: npm run release -- ${platform.name} --node=DIR`
}

/** One for each of the named platforms, or for this machine's. Each of the folders must be for one of them. */
export function runtimesFor(names: readonly string[], folders: readonly string[]): Runtime[] {
  const wanted = names.length > 0 ? [...new Set(names)].map(platformNamed) : [platformOfThisMachine()]
  const unpacked = folders.map(unpackedRuntime)
  for (const { platform, program } of unpacked) {
    if (wanted.includes(platform)) continue
    const list = wanted.map(({ name }) => name).join(' or ')
    throw new Error(
      `${program} is for ${platform.name}, not for ${list}; name ${platform.name} as the platform, or give --node another archive`,
    )
  }
  return wanted.map((platform) => {
    const given = unpacked.find((runtime) => runtime.platform === platform)
    if (given) return given
    if (platform === ownPlatform) return ownRuntime()
    throw new Error(
      `The package for ${platform.name} needs a Node.js for that platform; ${remedyFor(platform)}`,
    )
  })
}

function platformOfThisMachine(): Platform {
  if (ownPlatform) return ownPlatform
  const list = platforms.map(({ name }) => name).join(', ')
  throw new Error(
    `There is no release for ${process.platform}-${process.arch}; name one of ${list}, with --node=DIR`,
  )
}

export function ownRuntime(): Runtime {
  const [platform, program] = [platformOfThisMachine(), process.execPath]
  const file = readFileSync(program)
  checkLibraries(program, file, platform)
  const licence = licenceOfInstallation(program, ownVersion)
  return { platform, program, notice: { component: runtimeComponent(process.versions, file), licence } }
}

function unpackedRuntime(folder: string): Runtime {
  const program = programIn(folder)
  const file = readFileSync(program)
  const platform = platformOf(file)
  if (platform === undefined) {
    const list = platforms.map(({ system }) => system).join(', ')
    throw new Error(
      `${program} is not a program for a supported platform; give --node an archive for one of ${list}`,
    )
  }
  checkLibraries(program, file, platform)
  // Node.js requires this for a single executable. It also lets this process name the libraries inside the other.
  const version = versionOf(file) ?? 'of an unknown version'
  if (version !== ownVersion)
    throw new Error(
      `${program} is Node.js ${version}, but the build runs on ${ownVersion}; ${remedyFor(platform)}`,
    )
  const licence = readLicence(join(folder, 'LICENSE'))
  if (licence === undefined)
    throw new Error(
      `${folder} lacks the file LICENSE of Node.js, which packages must contain; ${remedyFor(platform)}`,
    )
  return { platform, program, notice: { component: runtimeComponent(process.versions, file), licence } }
}

function programIn(folder: string): string {
  const remedy = 'unpack an archive from https://nodejs.org, and name the folder that contains its LICENSE'
  if (!existsSync(folder)) throw new Error(`The folder --node=${folder} does not exist; ${remedy}`)
  const program = ['bin/node', 'node.exe'].map((name) => join(folder, name)).find(isFile)
  if (program === undefined)
    throw new Error(`--node=${folder} contains neither bin/node nor node.exe; ${remedy}`)
  return program
}

/** The builds of Debian, Homebrew and conda-forge load libnode or OpenSSL, which a package would not bring along. */
function checkLibraries(program: string, file: Buffer, platform: Platform): void {
  const libraries = unusualLibrariesOf(file)
  if (libraries.length === 0) return
  throw new Error(
    `${program} cannot be embedded, because it needs ${libraries.join(', ')}; build with an official Node.js, or ${remedyFor(platform)}`,
  )
}

/**
 * Some installations have no licence text, so this folder has a copy for the supported major version.
 * It omits the section on npm, which no package contains.
 */
export function licenceOfInstallation(program: string, version: string): string {
  // On Windows, the program is at the top of its installation; elsewhere it is in bin/.
  const installed = join(dirname(program), program.endsWith('.exe') ? '.' : '..', 'LICENSE')
  const copy = join(import.meta.dirname, `node-${Number.parseInt(version, 10)}-licence.txt`)
  const licence = readLicence(installed) ?? readLicence(copy)
  if (licence !== undefined) return licence
  throw new Error(
    `Packages must contain the licence of Node.js ${version}, and it is not in ${installed}; save the file LICENSE of that release as ${copy}`,
  )
}

/** In a shared folder such as /usr/local, a file of that name may belong to another program. */
function readLicence(path: string): string | undefined {
  const text = isFile(path) ? readFileSync(path, 'utf8') : ''
  return text.startsWith('Node.js is licensed') ? text : undefined
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile()
