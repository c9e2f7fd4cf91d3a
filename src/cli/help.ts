import type { FlagTable } from '../config/flags.ts'
import type { Help } from './command.ts'

const width = 80

/** The help of a command. `name` is the full command line, including the program. */
export function renderHelp(name: string, { purpose, usage, examples, exitCodes, flags }: Help): string {
  const blocks = [wrap(purpose, width).join('\n'), wrapCommand(`Usage: ${name} ${usage}`.trimEnd(), 7, '')]
  for (const [task, line] of examples) {
    blocks.push(`  ${task}:\n${wrapCommand(`    $ ${name} ${line}`.trimEnd(), 8, ' \\')}`)
  }
  if (exitCodes) blocks.push(`Exit codes:\n${Object.entries(exitCodes).map(renderExitCode).join('\n')}`)
  for (const [heading, table] of Object.entries(flags)) blocks.push(`${heading}:\n${renderFlags(table)}`)
  return `${blocks.join('\n\n')}\n`
}

const renderExitCode = ([code, meaning]: readonly [string, string]): string =>
  `  ${code}  ${wrap(meaning, width - 5).join('\n     ')}`

function renderFlags(table: FlagTable): string {
  const indent = 28
  const lines = Object.entries(table).map(([name, { value, help }]) => {
    const flag = `  -${name}${value === undefined ? '' : `=${value}`}`
    const text = wrap(help, width - indent).join(`\n${' '.repeat(indent)}`)
    return flag.length < indent - 1 ? flag.padEnd(indent) + text : `${flag}\n${' '.repeat(indent)}${text}`
  })
  return lines.join('\n')
}

/** Breaks a command between its words. `end` follows each line but the last, so that a shell continues. */
function wrapCommand(command: string, indent: number, end: string): string {
  if (command.length <= width) return command
  const words = command.match(/^\s*\S+|(?:'[^']*'|"[^"]*"|\[[^\]]*\]|\S)+/g) ?? []
  const lines: string[] = []
  let line = ''
  for (const word of words) {
    if (line !== '' && line.length + 1 + word.length + end.length > width) {
      lines.push(line + end)
      line = ' '.repeat(indent) + word
    } else line = line === '' ? word : `${line} ${word}`
  }
  return [...lines, line].join('\n')
}

/** Breaks lines at spaces so that none exceeds `limit`. */
function wrap(text: string, limit: number): string[] {
  const lines: string[] = []
  let line = ''
  for (const word of text.split(' ')) {
    if (line !== '' && line.length + 1 + word.length > limit) {
      lines.push(line)
      line = word
    } else line = line === '' ? word : `${line} ${word}`
  }
  return [...lines, line]
}
