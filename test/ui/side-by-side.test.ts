import { expect, test } from 'vitest'
import { bytesOf, finish, type StoredKey } from '../../src/key-plan/content.ts'
import { columnsOf } from '../../ui/keys/side-by-side/columns.ts'
import { rowsOf, type Column } from '../../ui/keys/side-by-side/rows.ts'

function having(text: string, rest: Partial<StoredKey> = {}): Column {
  return {
    namespace: 'n',
    keys: [{ key: 'app/k', value: bytesOf(text), flags: '0', index: 1, isLocked: false, ...rest }],
  }
}

const lacking = (doubt?: Column['doubt']): Column => ({ namespace: 'n', keys: [], doubt })

test.each<[string, (string | number)[], Column[]]>([
  ['equal', [0, 0], [having('a'), having('a', { index: 2 })]],
  ['equal', [0, 0], [having('a'), { ...having('a'), doubt: 'hidden' }]],
  ['differs', [0, 1, 0, 2], [having('a'), having('b'), having('a'), having('')]],
  ['differs', [0, 1, 2], [having('a'), having('a', { flags: '1' }), having('a', { expire: '1m' })]],
  ['differs', ['missing', 0], [lacking(), having('')]],
  ['differs', [0, 'missing'], [having('a'), having('', { key: 'app/' })]],
  ['differs', [0, 1, 'hidden'], [having('a'), having('b'), lacking('hidden')]],
  ['unsure', [0, 'hidden'], [having('a'), lacking('hidden')]],
  ['unsure', [0, 'unread'], [having('a'), lacking('unread')]],
])('a row is marked "%s" with the cells %j', (state, cells, columns) => {
  const rows = finish(rowsOf('app/', columns))
  expect(rows).toMatchObject([{ key: 'app/k', state }])
  expect(rows[0]?.cells.map((cell) => (typeof cell === 'string' ? cell : cell.variant))).toEqual(cells)
})

test.each([
  ['', 'dev,default,a,prod'],
  ['prod,b,prod,../x', 'prod,b'],
  ['1,2,3,4,5,6,7,8,9', '1,2,3,4,5,6,7,8'],
])('the choice "%s" gives the columns %s', (chosen, expected) => {
  const known = { names: ['default', 'a', 'b', 'dev', 'prod'], production: ['prod'], open: 'dev' }
  expect(columnsOf(chosen, known).join()).toBe(expected)
})

test('`default` gets no column for a folder that it lacks', () => {
  const known = { names: ['default', 'dev', 'prod'], production: ['prod'], open: 'default' }
  expect(columnsOf('', { ...known, lacking: ['default', 'prod'] })).toEqual(['dev', 'prod'])
})
