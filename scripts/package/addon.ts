/**
 * Loads the native part of `classic-level` in bundled programs. Builds replace that package's own search with this
 * module, because the search expects the folders of an npm installation.
 */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { getRawAsset, isSea } from 'node:sea'
import { addonFor } from './addon-names.ts'

const name = 'classic-level.node'

function load(file: string): unknown {
  const module = { exports: {} }
  process.dlopen(module, file, constants.dlopen.RTLD_LAZY)
  return module.exports
}

/** The system can only load libraries from files. This file can be deleted after loading. */
function loadFromExecutable(): unknown {
  const places = [...new Set([tmpdir(), '/dev/shm', '/var/tmp', process.cwd()])]
  const reasons: string[] = []
  for (const place of places) {
    let folder: string | undefined
    try {
      folder = mkdtempSync(join(place, 'proconsul-'))
      writeFileSync(join(folder, name), new Uint8Array(getRawAsset(name)), { mode: 0o700 })
      return load(join(folder, name))
    } catch (error) {
      reasons.push((error as Error).message)
    } finally {
      if (folder !== undefined) rmSync(folder, { recursive: true, force: true })
    }
  }
  throw new Error(
    `the storage library cannot be loaded: ${reasons.join('; ')}. Set TMPDIR to a folder that may hold programs`,
  )
}

function loadFromPackage(): unknown {
  const file = addonFor(process.platform, process.arch, existsSync('/etc/alpine-release'))
  return load(join(import.meta.dirname, file))
}

export default isSea() ? loadFromExecutable() : loadFromPackage()
