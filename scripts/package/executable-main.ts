/**
 * Entry point of the single executable, which contains the modules of `dist/` and their compiled code as assets. Node.js
 * itself can only load a single module from there.
 */
import { basename, dirname } from 'node:path'
import { getRawAsset } from 'node:sea'
import { pathToFileURL } from 'node:url'
import { SourceTextModule, type SourceTextModuleOptions } from 'node:vm'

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
    // There is none for other architectures, and options of V8 in NODE_OPTIONS may make it useless.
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

/**
 * V8 reads this limit when it starts. The user may set another in NODE_OPTIONS, which would not win against options in
 * the executable. Programs that the agent starts must not inherit it.
 */
function limitMemory(): void {
  const limit = ' --max-old-space-size-percentage=75'
  const { NODE_OPTIONS: given = '', ...others } = process.env
  if (given.endsWith(limit)) process.env['NODE_OPTIONS'] = given.slice(0, -limit.length)
  else if (!/old-space-size|heap-size/.test(given)) {
    const environment = { ...others, NODE_OPTIONS: given + limit }
    process.execve?.(process.execPath, [process.argv0, ...process.argv.slice(2)], environment)
  }
}

// The rest of what `bin/proconsul` does. Windows cannot replace a process, so its executable contains the limit.
if (process.argv[2] === 'agent' && process.platform !== 'win32') limitMemory()
process.env['UV_THREADPOOL_SIZE'] ??= '16'
process.env['PROCONSUL_INVOKED_AS'] = basename(process.argv0).replace(/\.exe$/i, '')
await load('./proconsul.js')
