/** Completion of command lines. Shells run this program to list completions, as they do with Consul. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command, Help, Entry } from '../command.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'
import { system } from '../../system/system.ts'

type Run = (cli: CliEnvironment, argv: readonly string[]) => void | Promise<void>

function command(help: Omit<Help, 'flags'>, run: Run): Command {
  return {
    help: { ...help, flags: {} },
    async run(argv, cli) {
      if (/^--?h(elp)?$/.test(argv[0] ?? '')) return 'help'
      await run(cli, argv)
      return 0
    },
  }
}

export const install = command(
  {
    purpose: 'Installs completion for your shells: bash, zsh and fish.',
    usage: '[-h]',
    examples: [['Run once for each user', '']],
  },
  installCompletion,
)

export const uninstall = command(
  { purpose: 'Removes completion from your shells.', usage: '[-h]', examples: [['Remove it', '']] },
  uninstallCompletion,
)

type CommandTable = Readonly<Record<string, Entry>>

export const wordsOf = (table: CommandTable): Command =>
  command(
    {
      purpose: 'Prints completions for a command line. Used by shells.',
      usage: 'LINE',
      examples: [['List the commands that begin with kv', "'proconsul kv '"]],
    },
    async ({ print }, [line = '']) => {
      for (const word of await completions(table, line)) print(`${word}\n`)
    },
  )

/** Completions for the end of the line: commands, or flags after a dash. */
async function completions(table: CommandTable, line: string): Promise<string[]> {
  const [, ...words] = line.trimStart().split(/\s+/)
  const last = words.pop() ?? ''
  const names = Object.keys(table)
  const name = names.find((each) => `${words.join(' ')} `.startsWith(`${each} `))
  if (name !== undefined) return last.startsWith('-') ? flagsOf(table[name], last) : []
  const before = words.map((word) => `${word} `).join('')
  const next = names
    .filter((each) => each.startsWith(before + last))
    .map((each) => each.slice(before.length).split(' ')[0] as string)
  return [...new Set(next)]
}

async function flagsOf(entry: Entry | undefined, beginning: string): Promise<string[]> {
  const command = await entry?.load()
  const flags = Object.values(command?.help.flags ?? {}).flatMap((table) => Object.keys(table))
  return flags.map((flag) => `-${flag}`).filter((flag) => flag.startsWith(beginning))
}

const executable = join(import.meta.dirname, '../../../bin/proconsul')

interface ShellFile {
  /** Relative to the home directory. */
  readonly file: string
  /** The shell is considered to be in use only if this path exists. */
  readonly onlyIf: string
  /** The file contains only the completion, so uninstalling deletes it. */
  readonly ownFile?: true
  readonly text: string
}

function shellFiles(program: string): ShellFile[] {
  const ask = `complete -o default -C '${executable}' ${program}`
  const fish = [
    `function __complete_${program}`,
    `  set -lx COMP_LINE (commandline -cp)`,
    `  '${executable}'`,
    'end',
    `complete -f -c ${program} -a '(__complete_${program})'`,
  ].join('\n')
  return [
    { file: '.bashrc', onlyIf: '.bashrc', text: ask },
    { file: '.zshrc', onlyIf: '.zshrc', text: `autoload -U +X bashcompinit && bashcompinit; ${ask}` },
    { file: `.config/fish/completions/${program}.fish`, onlyIf: '.config/fish', ownFile: true, text: fish },
  ]
}

/** Configures the shells of this user. Throws a `CliError` if none of them is supported. */
function installCompletion({ environment, program, print }: CliEnvironment): void {
  if (system.unsupported.completion) throw new CliError(system.unsupported.completion)
  const home = environment['HOME'] ?? '/'
  const used = shellFiles(program).filter(({ onlyIf }) => existsSync(join(home, onlyIf)))
  if (used.length === 0)
    throw new CliError(
      `No .bashrc, .zshrc or .config/fish in ${home}: create one of them, and run this command again`,
    )
  for (const { file, text, ownFile } of used) {
    const path = join(home, file)
    if (ownFile) mkdirSync(join(path, '..'), { recursive: true })
    const before = existsSync(path) ? readFileSync(path, 'utf8') : ''
    if (before.includes(text)) continue
    const gap = before === '' || before.endsWith('\n') ? '' : '\n'
    appendFileSync(path, `${gap}${text}\n`)
    print(`${path}: open a new shell and type ${program} <TAB>\n`)
  }
}

function uninstallCompletion({ environment, program, print }: CliEnvironment): void {
  for (const { file, text, ownFile } of shellFiles(program)) {
    const path = join(environment['HOME'] ?? '/', file)
    if (!existsSync(path) || !readFileSync(path, 'utf8').includes(text)) continue
    if (ownFile) rmSync(path)
    else writeFileSync(path, readFileSync(path, 'utf8').replace(`${text}\n`, ''))
    print(`${path}: completion removed\n`)
  }
}
