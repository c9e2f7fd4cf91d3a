/** The manual can be read in an afternoon. The limits are on totals, so that moving words to another page gains nothing. */
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { read, root } from '../scripts/site/pages.ts'
import { guides, manualPages, withoutCodeBlocks } from './support/guides.ts'

const countWords = (text: string): number => text.split(/\s+/).filter((word) => /\p{L}/u.test(word)).length

test('the manual has at most 110,000 words', () => {
  expect(countWords(manualPages.map(read).join('\n'))).toBeLessThanOrEqual(110_000)
})

test('the manual has at most 40 pages besides those of the API', () => {
  const pages = manualPages.filter((page) => !/^docs\/(?:api\/|endpoints\.md)/.test(page))
  expect(pages.length).toBeLessThanOrEqual(40)
})

const documents = execFileSync('git', ['ls-files', '*.md'], { cwd: root, encoding: 'utf8' })
  .trim()
  .split('\n')

test('the design notes have at most 40,000 words', () => {
  const notes = documents.filter((file) =>
    /\/(?:DESIGN|PITFALLS|FORMATS|RESULTS|architecture)\.md$/.test(file),
  )
  expect(notes).toEqual(expect.arrayContaining(['docs/architecture.md', 'src/raft/DESIGN.md']))
  expect(countWords(notes.map(read).join('\n'))).toBeLessThanOrEqual(40_000)
})

test('the changelog has at most 2,500 words', () => {
  expect(countWords(read('CHANGELOG.md'))).toBeLessThanOrEqual(2_500)
})

/** A paragraph, an item of a list or a cell of a table also ends a sentence. Code counts as one word. */
function sentencesIn(markdown: string): readonly string[] {
  return markdown
    .replaceAll(/`[^`]+`/g, 'CODE')
    .replaceAll(/\]\([^)]*\)|[*[]/g, '')
    .split(/\n\s*\n|\n *(?:-|\d+\.) |\||(?<=[.?!][")]?)\s/)
}

test('a sentence may span lines, and ends with its cell or item', () => {
  const text = 'One\ntwo. **Run `a. b` [now](x.md).** Three\n- four\n\n| five | six seven |'
  expect(sentencesIn(text).map(countWords).filter(Boolean)).toEqual([2, 3, 1, 1, 1, 2])
})

test.each(guides)('no sentence in %s has more than 35 words', (page) => {
  expect(sentencesIn(withoutCodeBlocks(page)).filter((sentence) => countWords(sentence) > 35)).toEqual([])
})

test('only the pages on upgrades and benchmarks name our releases, and the others only in names of files', () => {
  const pages = ['README.md', ...manualPages].filter((page) => !/upgrading|benchmarks/.test(page))
  const release = /(?<![\w.]|proconsul-)0\.\d+\.0(?!\.?\w)/
  const lines = pages.flatMap((page) =>
    read(page)
      .split('\n')
      .map((line) => `${page}: ${line}`),
  )
  expect(lines.filter((line) => release.test(line))).toEqual([])
})

test('no document collects corner cases', () => {
  expect(documents.filter((file) => /^#+ Corner cases/im.test(read(file)))).toEqual([])
})
