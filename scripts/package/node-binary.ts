/** Reads facts from the program file of a Node.js, which may be for another system and so cannot be asked. */
import { platforms, type Platform } from './platforms.ts'

const isElf = (file: Buffer): boolean => file.toString('latin1', 0, 5) === '\x7fELF\x02'
const isMachO = (file: Buffer): boolean => file.toString('hex', 0, 4) === 'cffaedfe'
const isWindowsProgram = (file: Buffer): boolean => file.toString('latin1', 0, 2) === 'MZ'

const textAt = (file: Buffer, offset: number): string =>
  file.toString('latin1', offset, file.indexOf(0, offset))

/** By the number of the processor in the header of each format. */
const linuxSystems: Readonly<Record<number, string>> = { 0x3e: 'linux-x64', 0xb7: 'linux-arm64' }
const macSystems: Readonly<Record<number, string>> = { 0x100_0007: 'darwin-x64', 0x100_000c: 'darwin-arm64' }
const windowsSystems: Readonly<Record<number, string>> = { 0x8664: 'win-x64' }

function systemOf(file: Buffer): string | undefined {
  if (isElf(file)) return linuxSystems[file.readUInt16LE(18)]
  if (isMachO(file)) return macSystems[file.readUInt32LE(4)]
  if (isWindowsProgram(file)) return windowsSystems[file.readUInt16LE(file.readUInt32LE(60) + 4)]
  return undefined
}

export function platformOf(file: Buffer): Platform | undefined {
  const system = systemOf(file)
  return platforms.find((platform) => platform.system === system)
}

/** Every release contains the address of its headers, for `process.release`. */
export function versionOf(file: Buffer): string | undefined {
  return /node-v(\d+\.\d+\.\d+)-headers\.tar\.gz/.exec(file.toString('latin1'))?.[1]
}

/** What the official builds load, and what the Debian package depends on. */
const usualOnLinux = /^(?:lib(?:c|m|dl|rt|pthread|atomic|gcc_s|stdc\+\+)|ld-linux-[\w-]+)\.so\.\d+$/
const usualOnMac = /^\/(?:usr\/lib|System)\//

/** The shared libraries that it needs, and that other machines may lack. */
export function unusualLibrariesOf(file: Buffer): string[] {
  if (isElf(file)) return elfLibraries(file).filter((name) => !usualOnLinux.test(name))
  if (isMachO(file)) return machOLibraries(file).filter((name) => !usualOnMac.test(name))
  return []
}

/** The `DT_NEEDED` entries of the dynamic section, as `readelf --dynamic` prints them. */
function elfLibraries(file: Buffer): string[] {
  const [dynamicType, neededTag, entryBytes] = [6, 1, 16]
  const numberAt = (offset: number): number => Number(file.readBigUInt64LE(offset))
  const sections = Array.from({ length: file.readUInt16LE(60) }, (_, index) => {
    const header = numberAt(40) + index * file.readUInt16LE(58)
    const [type, link] = [file.readUInt32LE(header + 4), file.readUInt32LE(header + 40)]
    return { type, link, start: numberAt(header + 24), bytes: numberAt(header + 32) }
  })
  const dynamic = sections.find(({ type }) => type === dynamicType)
  const strings = dynamic && sections[dynamic.link]
  if (!dynamic || !strings) return []
  return Array.from({ length: dynamic.bytes / entryBytes }, (_, index) => dynamic.start + index * entryBytes)
    .filter((entry) => numberAt(entry) === neededTag)
    .map((entry) => textAt(file, strings.start + numberAt(entry + 8)))
}

/** The `LC_LOAD_DYLIB` commands, as `otool -L` prints them. */
function machOLibraries(file: Buffer): string[] {
  const [loadLibrary, headerBytes] = [12, 32]
  const end = headerBytes + file.readUInt32LE(20)
  const names: string[] = []
  for (let command = headerBytes; command < end; command += file.readUInt32LE(command + 4)) {
    if (file.readUInt32LE(command) === loadLibrary)
      names.push(textAt(file, command + file.readUInt32LE(command + 8)))
  }
  return names
}
