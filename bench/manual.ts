/** Puts results into the text of `docs/benchmarks.md`. */

export const commandBlock = (command: string): string => `\`\`\`\n${command}\n\`\`\`\n`

/** Replaces the command of a section and the table after it. Of the output, only the table counts. */
export function withResult(page: string, heading: string, command: string, output: string): string {
  const start = page.indexOf(`\n### ${heading}\n`)
  const [section = ''] = page.slice(start + 1).split(/^(?=##+ )/m)
  const result = /^```\n.*\n```\n(?:\n(?:\|.*\n)+)?/m
  if (start < 0 || !result.test(section))
    throw new Error(`the manual has no section "${heading}" with a command`)
  const table = output.match(/^\|.*\n/gm)?.join('')
  if (!table) throw new Error(`the benchmark "${heading}" has printed no table`)
  const fresh = `${commandBlock(command)}\n${table}`
  return page.replace(section, () => section.replace(result, () => fresh))
}

/** Replaces the line that describes the machine and the programs. */
export function withMachine(page: string, description: string): string {
  return page.replace(/^Measured .*/m, () => `Measured ${description}.`)
}
