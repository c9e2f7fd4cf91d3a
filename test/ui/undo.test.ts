/** What the page tells the user before an undo, a deletion or an import. */
import { expect, test } from 'vitest'
import type { KeyEdit } from '../../sdk/src/gen/api.ts'
import { otherPartsOf } from '../../ui/keys/change-parts.ts'
import { checkValue } from '../../ui/keys/import-file.ts'
import { obstacleToUndo } from '../../ui/keys/undo-limits.ts'

type Change = [second: number, prefix: string, count: number, author?: string]

test.each<[string, Change[], number, number[]]>([
  [
    'the last part points to the first',
    [
      [0, 'a/x', 127],
      [0, 'a/y', 3],
    ],
    1,
    [0],
  ],
  [
    'a long import is followed both ways, and across folders',
    [
      [0, 'a/', 127],
      [4, 'b/', 127],
      [8, 'c/', 127],
      [12, 'c/x', 1],
    ],
    1,
    [3, 2, 0],
  ],
  [
    'large values make small parts',
    [
      [0, 'a/x', 1],
      [1, 'a/y', 1],
    ],
    0,
    [1],
  ],
  [
    'a write in between hides no part',
    [
      [0, 'a/x', 127],
      [0, 'motd', 1],
      [0, 'a/y', 3],
    ],
    0,
    [2],
  ],
  [
    'another author is no part',
    [
      [0, 'a/x', 127, 'mei'],
      [0, 'a/z', 1, 'bob'],
      [0, 'a/y', 3, 'mei'],
    ],
    2,
    [0],
  ],
  [
    'nor is a later import',
    [
      [0, 'a/x', 127],
      [6, 'a/y', 3],
    ],
    0,
    [],
  ],
  [
    'nor an earlier write of the same keys',
    [
      [0, 'a/x', 127],
      [1, 'a/x', 127],
    ],
    1,
    [],
  ],
  [
    'nor a small write elsewhere',
    [
      [0, 'a/x', 1],
      [0, 'b/x', 1],
    ],
    1,
    [],
  ],
  ['a change that is not listed has none', [[0, 'a/x', 1]], 7, []],
])('%s', (_, changes, index, expected) => {
  const edits = changes.flatMap(([second, prefix, length, AccessorID], Index) =>
    Array.from(
      { length },
      (_, at) =>
        ({
          Index,
          Time: new Date(second * 1_000).toISOString(),
          Key: prefix + at,
          Author: AccessorID && { AccessorID },
        }) as KeyEdit,
    ),
  )
  expect(otherPartsOf(index, edits.reverse()).map((part) => part.index)).toEqual(expected)
})

test.each([
  [2_048, 100_000, true, undefined],
  [2_049, 0, true, 'tooManyToUndo'],
  [20, 7_000_000, true, 'tooLargeToUndo'],
  [1, 1, false, 'noVersionsToUndo'],
])('deleting %i keys of %i bytes, with versions %s, warns: %s', (count, bytes, hasVersions, expected) => {
  expect(obstacleToUndo({ count, bytes, hasVersions })).toBe(expected)
})

test.each([
  ['app.json', '{\n"a": }', 'json 2'],
  ['app', '{"a"', 'json 1'],
  ['config/shop/data', 'a: 1\na: 2', 'yaml 2'],
  ['job.hcl', 'job {', 'hcl 1'],
  ['job.hcl', 'a = <<END\r\n{\r\nEND\r\n', undefined],
  ['app.json', '{}', undefined],
  ['app.json', '', undefined],
  ['app.json', '\xff', undefined],
  ['motd', 'a: {', undefined],
])('an import of %s with %j reports %s', async (key, text, expected) => {
  const found = await checkValue({ key, after: { value: Buffer.from(text, 'latin1'), flags: '0' } })
  expect(found && `${found.format} ${found.fault.line}`).toBe(expected)
})
