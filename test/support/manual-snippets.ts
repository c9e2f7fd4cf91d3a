/** Everything that the manual, the READMEs and the examples show as code, cut into pieces that a parser could take. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Snippet {
  /** Such as `docs/keys.md:42`. */
  readonly place: string
  /** `argument`: what a command is given in quotes, or on its standard input. */
  readonly form: 'block' | 'inline' | 'argument'
  /** The language of a block, or the flag of an argument. */
  readonly label: string
  /** The command of an argument, or the line of inline code. */
  readonly context: string
  readonly text: string
}

const root = join(import.meta.dirname, '../..')
const block = /^ *```(\w*)\n([^]*?)^ *```$/gm

/** Each has the groups `label` and `text`. */
const argumentForms = [
  /(?<![\w-])(?<label>-[a-z-]+)=-[^\n]*<<'?END'?\n(?<text>[^]*?)\n *END$/gm,
  /(?<![\w-])(?<label>-[a-z-]+)[= ]'(?<text>(?:[^']|'"?\$\w+"?')*)'/g,
  /'(?<label>-hcl|filter)=(?<text>[^']*)'/g,
  /`(?<label>-filter|-selector)=EXPRESSION`[^\n]*? e\.g\. '(?<text>[^']*)'/g,
  /\b(?<label>[Ff]ilter|Selector)"? *[=:] *(?<text>"(?:[^"\\\n]|\\.)*"|'[^'\n]*')/g,
]

export function manualSnippets(): readonly Snippet[] {
  const patterns = ['docs/*.md', '*README*.md', 'examples', 'docker-compose.yml']
  const files = execFileSync('git', ['ls-files', '-co', '--exclude-standard', ...patterns], {
    cwd: root,
    encoding: 'utf8',
  })
  return files
    .trim()
    .split('\n')
    .flatMap((file) => snippetsOf(file, readFileSync(join(root, file), 'utf8')))
}

export function snippetsOf(file: string, page: string): readonly Snippet[] {
  const at = (index: number): Pick<Snippet, 'place' | 'context'> => {
    const lines = page.slice(0, index).split('\n')
    const start = lines.findLastIndex((_, line) => !lines[line - 1]?.endsWith('\\'))
    const rest = /.*/.exec(page.slice(index))?.[0] ?? ''
    return { place: `${file}:${lines.length}`, context: lines.slice(start).join('\n') + rest }
  }
  const given = argumentForms.flatMap((form) =>
    [...page.matchAll(form)].map(({ index, groups: { label = '', text = '' } = {} }): Snippet => {
      return {
        ...at(index),
        form: 'argument',
        label,
        text: /^([Ff]ilter|Selector)$/.test(label) ? unquoted(text) : withVariables(text),
      }
    }),
  )
  if (!file.endsWith('.md'))
    return [...given, { ...at(0), form: 'block', label: file.split('.').at(-1) ?? '', text: page }]
  const blocks = [...page.matchAll(block)].map(({ index, 1: label = '', 2: text = '' }): Snippet => ({
    ...at(index),
    form: 'block',
    label,
    text,
  }))
  const prose = page.replaceAll(block, (text) => ' '.repeat(text.length))
  const inline = [...prose.matchAll(/`([^`]+)`/g)].map(({ index, 1: text = '' }): Snippet => {
    return {
      ...at(index),
      form: 'inline',
      label: '',
      text: text
        .replaceAll('\\|', '|')
        .replaceAll('\n', ' ')
        .replace(/^(and|or) /, ''),
    }
  })
  return [...given, ...blocks, ...inline]
}

/** Any word will do for a variable of the shell. */
const withVariables = (text: string): string => text.replaceAll(/'"?\$\w+"?'/g, '1')

const unquoted = (text: string): string => text.replace(/^(["'])(.*)\1$/, '$2').replaceAll('\\"', '"')
