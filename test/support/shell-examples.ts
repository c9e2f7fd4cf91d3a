/** The commands that a page of the manual tells its readers to type. */

export interface Example {
  /** Where it stands, for messages: `docs/keys.md:42`. */
  readonly place: string
  /** As it is typed, over several lines perhaps. */
  readonly command: string
  /** The page shows that it ends with an error. */
  readonly fails: boolean
}

/** With these, a reader asks agents; all others change the machine. */
export const programs = /^(?:\$ |until )?(?:proconsul|consul|curl|dig|jq|export|python3|\w+=\$\()/

/** `name`: that of the page, for messages. Blocks without any of the usual programs are files, not commands. */
export function shellExamples(page: string, name: string): Example[] {
  const blocks = page.matchAll(/^( *)```(\w*)\n([^]*?)^ *```$/gm)
  return [...blocks].flatMap((block) => {
    const [, indent = '', language = '', text = ''] = block
    const lines = text.split('\n').map((line) => line.slice(indent.length))
    if (!['', 'sh'].includes(language) || !lines.some((line) => programs.test(line))) return []
    const first = page.slice(0, block.index).split('\n').length + 1
    return commandsOf(lines, (index) => `${name}:${first + index}`)
  })
}

/** In a transcript, commands stand behind `$ ` and all else is output. */
function commandsOf(lines: readonly string[], placeOf: (index: number) => string): Example[] {
  const isTranscript = lines.some((line) => line.startsWith('$ '))
  const found: { place: string; lines: string[]; output: string[] }[] = []
  for (const [index, line] of lines.entries()) {
    const last = found.at(-1)
    const isOpen = last !== undefined && last.output.length === 0 && isUnfinished(last.lines.join('\n'))
    if (isOpen) last.lines.push(line)
    else if (isTranscript ? line.startsWith('$ ') : /^[^\s#]/.test(line))
      found.push({ place: placeOf(index), lines: [line.replace(/^\$ /, '')], output: [] })
    else if (isTranscript) last?.output.push(line)
  }
  return found.map(({ place, lines: typed, output }) => {
    return { place, command: typed.join('\n'), fails: output.some((line) => line.startsWith('Error')) }
  })
}

/** It ends with a backslash or a pipe, or within quotes. */
function isUnfinished(command: string): boolean {
  return /[\\|]$/.test(command) || command.split("'").length % 2 === 0
}
