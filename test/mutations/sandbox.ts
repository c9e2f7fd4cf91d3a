import { spawn } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { changed, type Change } from './mutate.ts'

const root = join(import.meta.dirname, '../..')
const copied = ['bin', 'src', 'sdk/src', 'test', 'package.json', 'tsconfig.json', 'vitest.config.ts']
/** Longer than any test file takes, unless the bug keeps it from ending. */
const testsMsMax = 300_000

/** A copy of the project in which bugs can be introduced. */
export class Sandbox {
  readonly #folder = mkdtempSync(join(tmpdir(), 'proconsul-mutations-'))

  constructor() {
    for (const name of copied) cpSync(join(root, name), join(this.#folder, name), { recursive: true })
    symlinkSync(join(root, 'node_modules'), join(this.#folder, 'node_modules'))
  }

  /** Changes a file, runs the function, and restores the file. */
  async with<T>(change: Change, run: () => Promise<T>): Promise<T> {
    const file = join(this.#folder, change.file)
    const source = readFileSync(file, 'utf8')
    writeFileSync(file, changed(source, change))
    try {
      return await run()
    } finally {
      writeFileSync(file, source)
    }
  }

  /** Returns whether all tests in these files pass. */
  testsPass(...files: readonly string[]): Promise<boolean> {
    return this.#run(
      ['node_modules/vitest/vitest.mjs', 'run', '--bail=1', '--testTimeout=60000', ...files],
      testsMsMax,
    )
  }

  /** Returns whether the simulator finds no violation in this many seeds. */
  simulatorPasses(seeds: number): Promise<boolean> {
    return this.#run(['test/mutations/seeds.ts', String(seeds)])
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #run(args: readonly string[], timeout?: number): Promise<boolean> {
    const child = spawn(process.execPath, args, { cwd: this.#folder, stdio: 'ignore', timeout })
    return new Promise((resolve, reject) => {
      child.on('error', reject)
      child.on('exit', (code) => resolve(code === 0))
    })
  }
}
