/**
 * Compiles modules for the single executable: `compile.ts OUTPUT FILE ...`. Run it with the Node.js of the executable
 * and the same options, or V8 rejects the result.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { SourceTextModule } from 'node:vm'
import { startChunks } from './start-chunks.ts'

/** Missing in the types of Node.js. */
interface Compiled {
  createCachedData(): Buffer
}

const [output = '', ...files] = process.argv.slice(2)
for (const file of files) {
  // The result would show whether a garbage collection has joined the parts of this text. A key is always in one piece.
  const [identifier = ''] = Object.keys({ [`proconsul/${basename(file)}`]: true })
  // V8 otherwise compiles a function at its first call. For all modules, that would add 14 MB and gain no more.
  if (Object.values(startChunks).some((name) => basename(file) === `${name}.js`))
    setFlagsFromString('--no-lazy')
  const module = new SourceTextModule(readFileSync(file, 'latin1'), { identifier }) as SourceTextModule &
    Compiled
  // The result records the options, which must be those of the executable.
  setFlagsFromString('--lazy')
  writeFileSync(join(output, `${basename(file)}.cache`), module.createCachedData())
}
