/** Runs programs for Windows under Wine. Needs namespaces of its own, which take the mounts and processes with them. */
import { execFileSync, spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface WindowsProcess {
  /** Resolves with the exit code. */
  readonly ended: Promise<number | null>
  /** Both outputs so far. */
  output(): string
  /** Wine turns SIGINT into Ctrl-C. */
  kill(signal: NodeJS.Signals): void
}

const variables = {
  PATH: '/usr/sbin:/usr/bin',
  HOME: '/scratch',
  XDG_RUNTIME_DIR: '/scratch',
  WINEPREFIX: '/scratch/prefix',
  WINEDEBUG: '-all',
  // Wine would offer to download .NET and a browser.
  WINEDLLOVERRIDES: 'mscoree,mshtml=',
}

export class Wine {
  readonly #root: string
  #started = 0

  /** `root` is a folder of `scripts/get-wine.sh`. */
  constructor(root: string) {
    this.#root = root
  }

  /** Starts a new Windows whose drive is in memory. */
  async boot(): Promise<void> {
    execFileSync('mount', ['-t', 'proc', 'proc', join(this.#root, 'proc')])
    execFileSync('mount', ['--rbind', '/dev', join(this.#root, 'dev')])
    for (const folder of ['scratch', 'tmp'])
      execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', join(this.#root, folder)])
    mkdirSync(join(this.#root, variables.WINEPREFIX))
    // Otherwise it stops and starts again between two programs.
    execFileSync('chroot', [this.#root, '/usr/lib/wine/wineserver64', '-p'], {
      env: variables,
      stdio: 'ignore',
    })
    await this.run(['wineboot', '-i'])
  }

  /** Returns where Linux finds a path on drive C. */
  fileOf(path: string): string {
    return join(this.#root, variables.WINEPREFIX, 'drive_c', ...path.split('\\').slice(1))
  }

  write(path: string, lines: readonly string[]): void {
    writeFileSync(this.fileOf(path), lines.map((line) => `${line}\r\n`).join(''))
  }

  start(argv: readonly string[], environment: Readonly<Record<string, string>> = {}): WindowsProcess {
    // Node.js cannot write to a pipe of Linux there.
    const file = join(this.#root, 'scratch', `${++this.#started}.log`)
    const output = openSync(file, 'a')
    const child = spawn('chroot', [this.#root, '/usr/lib/wine/wine64', ...argv], {
      env: { ...variables, ...environment },
      stdio: ['ignore', output, output],
    })
    closeSync(output)
    return {
      ended: new Promise((resolve, reject) => child.on('error', reject).on('exit', resolve)),
      output: () => readFileSync(file, 'utf8'),
      kill: (signal) => void child.kill(signal),
    }
  }

  /** Resolves with the output. Rejects after another exit code than the expected one. */
  async run(
    argv: readonly string[],
    { code = 0, environment = {} }: { code?: number; environment?: Readonly<Record<string, string>> } = {},
  ): Promise<string> {
    const program = this.start(argv, environment)
    const actual = await program.ended
    if (actual !== code) throw new Error(`${argv.join(' ')} ended with ${actual}:\n${program.output()}`)
    return program.output()
  }
}
