import { expect, test } from 'vitest'
import { columns, pairLines } from '../../src/cli/columns.ts'

test('tables escape what a terminal would execute or reorder, and stay aligned', () => {
  expect(
    columns([
      ['a\u009B2J\u202E\n', 1],
      ['größe', 2],
    ]).split('\n'),
  ).toEqual([String.raw`a\u009b2J\u202e\u000a  1`, 'größe                  2', ''])
  expect(pairLines([['Description', 'a\u001B[2J\nb']], 12)).toEqual(['Description: a\\u001b[2J\nb'])
})
