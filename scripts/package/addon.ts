/**
 * Loads the native part of `classic-level` in bundled programs. Builds replace that package's own search with this
 * module, because the search expects the folders of an npm installation.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { getRawAsset, isSea } from 'node:sea'
import { addonFor, installedAddon } from './addon-names.ts'
import { system } from '../../src/system/system.ts'
import { libraryFolders } from '../../src/raft/store/leveldb/library-folders.ts'

const name = 'classic-level.node'
const prefix = 'proconsul-storage-'
const isWindows = process.platform === 'win32'

function load(file: string): unknown {
  const module = { exports: {} }
  process.dlopen(module, file, constants.dlopen.RTLD_LAZY)
  return module.exports
}

/** Windows cannot delete a loaded library, so a later start does. A young folder may belong to a start in progress. */
function removeUnused(place: string): void {
  for (const each of readdirSync(place).filter((one) => one.startsWith(prefix))) {
    const folder = join(place, each)
    try {
      if (statSync(folder).mtimeMs < Date.now() - 60_000) rmSync(folder, { recursive: true })
    } catch {
      // Another server uses it.
    }
  }
}

/** The copy may belong to another release, if somebody has replaced only the executable. */
const isInstalled = (): boolean =>
  !isWindows &&
  existsSync(installedAddon) &&
  readFileSync(installedAddon).equals(new Uint8Array(getRawAsset(name)))

/** The system can only load libraries from files. This file can be deleted after loading. */
function loadFromExecutable(): unknown {
  if (isInstalled()) return load(installedAddon)
  const temporary = [tmpdir(), ...(isWindows ? [] : ['/dev/shm', '/var/tmp'])]
  const places = new Set([...temporary, process.cwd(), ...libraryFolders.paths])
  const reasons: string[] = []
  for (const place of places) {
    let folder: string | undefined
    try {
      if (isWindows) removeUnused(place)
      folder = mkdtempSync(join(place, prefix))
      system.files.restrictFolder(folder)
      writeFileSync(join(folder, name), new Uint8Array(getRawAsset(name)), { mode: 0o700 })
      return load(join(folder, name))
    } catch (error) {
      reasons.push((error as Error).message)
    } finally {
      if (folder !== undefined && !isWindows) rmSync(folder, { recursive: true, force: true })
    }
  }
  throw new Error(
    `the storage library cannot be loaded: ${reasons.join('; ')}. Set ${isWindows ? 'TEMP' : 'TMPDIR'} to a folder that may hold programs`,
  )
}

function loadFromPackage(): unknown {
  const file = addonFor(process.platform, process.arch, existsSync('/etc/alpine-release'))
  return load(join(import.meta.dirname, file))
}

export default isSea() ? loadFromExecutable() : loadFromPackage()
