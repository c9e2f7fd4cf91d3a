import { expect, test } from 'vitest'
import { withMachine, withResult } from '../../bench/manual.ts'

const section = (name: string, command: string, table = ''): string =>
  `\n### ${name}\n\nBefore.\n\n\`\`\`\n${command}\n\`\`\`\n${table}\n${name} again.\n`
const other = section('DNS too', 'other', '\n| b |\n')

test.each(['', '\n| old |\n| --- |\n'])(
  'a result replaces the command and the table %j of its section only',
  (old) => {
    const page = other + section('DNS', 'old', old) + other
    expect(withResult(page, 'DNS', 'new', 'A remark\n| $& |\n| --- |\nand another\n')).toBe(
      other + section('DNS', 'new', '\n| $& |\n| --- |\n') + other,
    )
  },
)

test('a benchmark without a result cannot replace the table', () => {
  expect(() => withResult(other, 'DNS too', 'new', '')).toThrow('has printed no table')
})

test('a missing section is an error', () => {
  expect(() => withResult(other, 'DNS', 'new', '')).toThrow('no section "DNS"')
})

test('the page names the machine', () => {
  expect(withMachine('# A\n\nMeasured once.\n\nB\n', 'on 2 cores')).toBe('# A\n\nMeasured on 2 cores.\n\nB\n')
})
