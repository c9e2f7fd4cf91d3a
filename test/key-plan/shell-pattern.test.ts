/** The patterns of `-exclude`. */
import { spawnSync } from 'node:child_process'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { excluderOf, matcherOf } from '../../src/cli/kv/globs.ts'
import { PatternError, shellPattern } from '../../src/key-plan/shell-pattern.ts'
import { isFull } from '../support/full.ts'

test.each([
  ['db-[!t]*', 'db-prod', 'db-test'],
  ['db-[^t]*', 'x/db-prod', 'db-/x'],
  ['/a[!b]c', 'axc', 'a/c'],
  ['shard-{1..12}', 'shard-7', 'shard-13'],
  ['{10..08}', '09', '9'],
  ['{a..c}{1..1}', 'b1', 'd1'],
  ['db (prod)/*', 'db (prod)/password', 'db prod/password'],
  ['*.{yml,j{s,son}}', 'x/.a.json', 'a.j'],
  ['{a/b,c/}', 'c/d', 'x/c'],
  ['{id}', '{id}', 'id'],
  ['shop[,]prod', 'shop,prod/a', 'shop/a'],
  ['shop\\,prod', 'shop,prod/a', 'shop/a'],
  ['hosts[0]', 'hosts[0]', 'hosts[1]'],
  ['a+$^"b"', 'a+$^"b"', 'aa$^b'],
  ['[[:upper:]]?', 'Ü😀', 'ü😀'],
  ['/**.md', 'a/b.md', 'a/b'],
  ['a/**/b', 'a/b', 'x/a/b'],
  ['a/*', 'a/.b/c', 'a/'],
  ['a/*/**', 'a//b', 'a/b'],
  ['*/secret', '/secret', 'secret'],
])('%s matches %s, but not %s', (glob, matched, other) => {
  expect([matched, other].map(excluderOf([glob]))).toEqual([true, false])
})

test.each([
  ['db.y[a]ml', 'db', 'db.yaml'],
  ['s-{1..3}', 's-2', 's-'],
  ['{a.yml,*.md}', 'a', 'b'],
  ['[a.]b', 'ab', 'a'],
  ['.env', '.env', 'a/'],
  ['v1.2/', 'v1.2/a', 'v1'],
])('without extensions, %s matches %s, but not %s', (glob, matched, other) => {
  expect([matched, other].map(excluderOf([glob], true))).toEqual([true, false])
})

test.each([
  '@(a)',
  'x*(a)',
  '(a|b)',
  'a[b',
  '[!]',
  '[z-a]',
  '[[:word:]]',
  '[a\\]]',
  '[a/b]',
  'a\\b',
  'a\\',
  '{a',
  'a}',
  '{1..9..2}',
  '{1..999999999}',
  '{1..99}{1..99}',
  '{a,b},{c,d}',
  '!a',
])('%s is refused', (glob) => {
  expect(() => excluderOf([glob])).toThrow(`Invalid pattern "${glob}" in -exclude; `)
})

const joined = async (parts: readonly string[], numRuns: number, maxLength: number, separator = '') => {
  const lists = await fc.sample(fc.array(fc.constantFrom(...parts), { minLength: 1, maxLength }), {
    seed: 1,
    numRuns,
  })
  return [...new Set(lists.map((list) => list.join(separator)))]
}

test('depth, folders, dots and ** mean the same in all flags', async () => {
  const names = await joined(['a', 'b', '.a', 'a.md'], 60, 4, '/')
  for (const path of await joined(['a', 'b', '*', '**', '*.md', '?a'], 100, 3, '/')) {
    for (const glob of [path, `/${path}`, `${path}/`])
      expect(names.filter(excluderOf([glob])), glob).toEqual(names.filter(await matcherOf('expand', [glob])))
  }
})

const hasBash = spawnSync('bash', ['-c', '((BASH_VERSINFO >= 5))']).status === 0

function isAccepted(pattern: string): boolean {
  try {
    return !!shellPattern(pattern)
  } catch (error) {
    if (error instanceof PatternError) return false
    throw error
  }
}

test.runIf(hasBash)('a segment matches the names that it matches in bash, or is refused', async () => {
  const characters = 'abB12é.-!^[]{}(), +\\*?'.split('')
  const names = [
    ...characters,
    ...(await joined(characters, 50, 3)),
    ...(await joined(['a', 'b', '1', '0'], 30, 3)),
  ]
  const count = isFull ? 10_000 : 300
  const sets = (
    await joined([...'abB1é-!^].*'.split(''), 'a-b', '[:digit:]', '[:alpha:]', '[:lower:]'], count, 4)
  ).map((set) => `[${set}]`)
  const braces = (await joined(['a', '1', '01', '..', ',', ',', '{', '}', '*', '[,]', '{b,}'], count, 5)).map(
    (list) => `{${list}}`,
  )
  const others = await joined([...characters, '*', '?', '[!a]', '{a,b}', '{1..11}'], count, 4)
  const patterns = [...sets, ...braces, ...others].filter(isAccepted)
  // Only braces are left for the shell to expand. An escaped character keeps its backslash.
  const wordOf = (pattern: string): string => pattern.replaceAll(/\\.|[^\w{},.]/gu, "'$&'")
  const input = `names=('${names.join("' '")}')
    row() { for n in "\${names[@]}"; do m=0; for p; do [[ $n == $p || ($p == *'['* && $n == "$p") ]] && m=1; done; r+=$m; done; echo $r; r=; }
    ${patterns.map((pattern) => `row ${wordOf(pattern)}`).join('\n')}`
  const env = { PATH: process.env['PATH'], LC_ALL: 'C.UTF-8' }
  const rows = spawnSync('bash', { input, env, encoding: 'utf8', maxBuffer: Infinity }).stdout.split('\n')
  expect(patterns.length).toBeGreaterThan(count / 2)
  expect(
    patterns.filter((pattern, at) => names.map(shellPattern(pattern)).map(Number).join('') !== rows[at]),
  ).toEqual([])
})

test('the error for a bad set names the classes', () => {
  expect(() => excluderOf(['[z-a]'])).toThrow('[:upper:]')
})
