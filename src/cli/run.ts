/** Runs a command line and returns its exit code. */
import { nearest } from '../formats/nearest.ts'
import { commandTable } from './command-table.ts'
import { columns } from './columns.ts'
import { renderHelp } from './help.ts'
import { CliError } from './cli-error.ts'
import type { CliEnvironment } from './environment.ts'

/** Exit codes are Consul's: 0 done, 1 failed or misused, 2 nothing matched, 127 no such command. */
export async function runCommandLine(typed: readonly string[], cli: CliEnvironment): Promise<number> {
  const argv = translate(typed, cli)
  const name = findCommand(argv)
  if (name === undefined) return overview(argv, cli)
  try {
    refuseGarbled(name, argv, cli)
    const command = await commandTable[name]?.load()
    const outcome = await command?.run(argv.slice(name.split(' ').length), cli)
    if (outcome !== 'help') return outcome ?? 0
    if (command) cli.print(renderHelp(`${cli.program} ${name}`, command.help))
    return 0
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    cli.printError(error.message)
    return error.exitCode
  }
}

/** Only the value of `kv put` keeps its bytes. An agent must keep starting with the flags that it has always had. */
function refuseGarbled(name: string, argv: readonly string[], { binaryArguments }: CliEnvironment): void {
  const isValue = (text: string, at: number): boolean =>
    name === 'kv put' && at === argv.length - 1 && binaryArguments?.get(text) !== undefined
  const at = argv.findIndex((text, place) => binaryArguments?.has(text) && !isValue(text, place))
  if (at >= 0 && name !== 'agent')
    throw new CliError(
      `Argument ${at + 1} is not valid UTF-8; convert it with iconv, or pass the data in a file`,
    )
}

/** Translates Consul's command aliases. */
function translate(argv: readonly string[], { environment }: CliEnvironment): readonly string[] {
  const [first = '', ...rest] = argv
  const { COMP_LINE: line, COMP_POINT: point } = environment
  // Shells set these variables to request completions.
  if (line !== undefined) return ['completion', 'words', line.slice(0, Number(point ?? line.length))]
  if (/^--?(v|version)$/.test(first)) return ['version']
  if (first === 'help') return [...rest, '-help']
  const completion = /^--?autocomplete-(install|uninstall)$/.exec(first)?.[1]
  return completion === undefined ? argv : ['completion', completion]
}

function findCommand(argv: readonly string[]): string | undefined {
  return [3, 2, 1]
    .map((length) => argv.slice(0, length).join(' '))
    .find((name) => Object.hasOwn(commandTable, name))
}

const manualPlace = 'The manual: docs/ in /usr/share/doc/proconsul, the archive or the npm package'

/** Prints help for a group of commands or for all, and errors for unknown names. */
function overview(argv: readonly string[], cli: CliEnvironment): number {
  const names = Object.keys(commandTable)
  const group = argv.slice(0, groupLength(argv, names))
  const below = names.filter((name) => name.startsWith(group.map((word) => `${word} `).join('')))
  const rows = below.map((name) => [`    ${name}`, commandTable[name]?.purpose ?? ''])
  const text =
    `Usage: ${[cli.program, ...group].join(' ')} <command> [flags] [arguments]\n\n` +
    `${columns(rows, 4)}\nHelp for one command: ${cli.program} help ${below[0]}` +
    (group.length === 0 ? `\n${manualPlace}` : '')
  const next = argv[group.length]
  if (next !== undefined && /^--?h(elp)?$/.test(next)) {
    cli.print(`${text}\n`)
    return 0
  }
  // A flag in front of the command may have a token or a password as its value.
  const word = next?.replace(/=[^]*/, '')
  if (word !== undefined) cli.printError(`${unknownCommand([...group, word].join(' '), names)}\n`)
  cli.printError(text)
  return group.length === 0 ? 127 : 1
}

/** How many of the first words form a group, such as `operator raft`. */
function groupLength(argv: readonly string[], names: readonly string[]): number {
  let length = 0
  while (
    length < argv.length &&
    names.some((name) => name.startsWith(`${argv.slice(0, length + 1).join(' ')} `))
  )
    length++
  return length
}

/** Consul commands for unsupported features, keyed by their first words. */
const absent: Readonly<Record<string, string>> = {
  'connect redirect-traffic':
    'code that changes firewalls; Nomad uses consul-cni, and a host needs the one rule in docs/mesh/transparent.md',
  resource: "Consul's resource API",
  troubleshoot: "it; 'connect explain' tells why a call in the mesh fails",
  ...Object.fromEntries(['license', 'partition'].map((name) => [name, 'the features of Consul Enterprise'])),
}

function unknownCommand(typed: string, names: readonly string[]): string {
  if (Object.hasOwn(absent, typed))
    return `There is no command '${typed}', because Proconsul does not have ${absent[typed]}.`
  const meant = nearest(typed, names)
  return `Unknown command '${typed}'${meant === undefined ? '.' : `; did you mean '${meant}'?`}`
}
