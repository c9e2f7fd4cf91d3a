/**
 * Entry point of the single executable, which contains the modules of `dist/` and their compiled code as assets. Node.js
 * itself can only load a single module from there.
 */
import { basename, dirname } from 'node:path'
import { getRawAsset } from 'node:sea'
import { pathToFileURL } from 'node:url'
import { SourceTextModule, type SourceTextModuleOptions } from 'node:vm'
import {
  hasOwnHeapOption,
  inheritedHeapOptions,
  readAtStart,
  setAside,
} from '../../src/system/application-variables.ts'
import { resolverVariable, serveLookups } from '../../src/net/dial/serve-lookups.ts'
import { heapOption } from '../../src/system/host-memory.ts'
import { optionsVariable } from './options-variable.ts'

const loaded = new Map<string, SourceTextModule>()
const place = { url: pathToFileURL(process.execPath).href, dirname: dirname(process.execPath) }

function open(specifier: string): SourceTextModule {
  const name = specifier.replace('./', '')
  const existing = loaded.get(name)
  if (existing) return existing
  const source = Buffer.from(getRawAsset(name)).toString('latin1')
  const module = compile(name, source)
  loaded.set(name, module)
  module.linkRequests(module.moduleRequests.map((request) => open(request.specifier)))
  return module
}

function compile(name: string, source: string): SourceTextModule {
  const options: SourceTextModuleOptions = {
    identifier: `proconsul/${name}`,
    initializeImportMeta: (meta) => void Object.assign(meta, place),
    importModuleDynamically: (specifier) => (specifier.startsWith('.') ? load(specifier) : import(specifier)),
  }
  try {
    return new SourceTextModule(source, { ...options, cachedData: Buffer.from(getRawAsset(`${name}.cache`)) })
  } catch {
    // There is none for other architectures, and the user's options for V8 may make it useless.
    return new SourceTextModule(source, options)
  }
}

/** Linking is synchronous, because the asynchronous `link` fails when two imports at once share a dependency. */
async function load(specifier: string): Promise<SourceTextModule> {
  // As with any dynamic import, the importer's own evaluation goes first.
  await Promise.resolve()
  const module = open(specifier)
  if (module.status === 'unlinked') module.instantiate()
  await module.evaluate()
  return module
}

const isAgent = process.argv[2] === 'agent'
/** These have an effect on a command that cannot be undone. An agent starts again anyway. */
const lasting = ['NODE_DEBUG', 'NODE_DEBUG_NATIVE', 'NODE_V8_COVERAGE', 'PROCONSUL_NODE_OPTIONS']

/** Node.js reads its options and most variables only when it starts, so this replaces the process. */
function startAgain(): void {
  const { env } = process
  const inherited = inheritedHeapOptions(env).join(' ')
  const heap = isAgent && !hasOwnHeapOption(env) ? inherited || heapOption() : ''
  const options = `${heap} ${env['PROCONSUL_NODE_OPTIONS'] ?? ''}`
  process.execve?.(process.execPath, [process.argv0, ...process.argv.slice(2)], {
    ...env,
    [optionsVariable]: options,
  })
}

/** The rest of what `bin/proconsul` does. Windows cannot replace a process, so its executable contains the limit of the heap. */
async function runCommand(): Promise<void> {
  const mustStartAgain = isAgent || lasting.some((name) => process.env[name])
  setAside(process.env, readAtStart)
  if (mustStartAgain && process.platform !== 'win32' && !(optionsVariable in process.env)) startAgain()
  delete process.env[optionsVariable]
  process.env['UV_THREADPOOL_SIZE'] = '16'
  process.env['PROCONSUL_INVOKED_AS'] = basename(process.argv0).replace(/\.exe$/i, '')
  await load('./proconsul.js')
}

if (process.env[resolverVariable] && process.send) serveLookups()
else await runCommand()
