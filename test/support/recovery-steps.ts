/** The steps of docs/recovery.md, for the tests that have brought a cluster into that trouble. */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { proconsul, run } from './agent-process.ts'

export type Step = () => ReturnType<typeof run>

export function recoverySection(heading: string): string {
  const page = readFileSync(join(import.meta.dirname, '../../docs/recovery.md'), 'utf8')
  const section = page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`))
  if (section === undefined) throw new Error(`docs/recovery.md has no section "${heading}"`)
  return section
}

/** The commands of a section that match `pattern`, with `words` replaced. They run as the user of the test. */
export function recoverySteps(
  heading: string,
  pattern: RegExp,
  words: Readonly<Record<string, string>>,
): Step[] {
  const blocks = [...recoverySection(heading).matchAll(/^ *```\w*\n([^]*?)^ *```$/gm)]
  const lines = blocks.flatMap(([, text = '']) => text.split('\n')).map((line) => line.trim())
  const commands = lines.filter((line) => pattern.test(line))
  if (commands.length === 0) throw new Error(`"${heading}" has no command like ${String(pattern)}`)
  const PATH = `${dirname(proconsul)}:${process.env['PATH']}`
  return commands.map((command) => {
    const typed = Object.entries(words).reduce(
      (text, [word, replacement]) => text.replaceAll(word, replacement),
      command.replace('sudo -u proconsul ', ''),
    )
    return () => run(['-c', typed], { PATH }, 'bash')
  })
}
