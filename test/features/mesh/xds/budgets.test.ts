import { expect, test } from 'vitest'
import { StreamBudgets } from '../../../../src/features/mesh/xds/limits/budgets.ts'

function world() {
  const budgets = new StreamBudgets({
    streamsMax: 5,
    bytesMax: 100,
    tokenBytesMax: 50,
    unauthenticatedBytesMax: 20,
  })
  const ended: string[] = []
  const open = (name: string, bytes: number, token?: string) => {
    const share = budgets.open(() => ended.push(name))
    if (token !== undefined) share.assign(token)
    share.resize(bytes)
    return share
  }
  return { open, ended }
}

test('the oldest strangers give way to a new one, and no stream with a token does', () => {
  const { open, ended } = world()
  open('proxy', 50, 'web')
  for (const name of ['first', 'second', 'third']) open(name, 8)
  expect(ended).toEqual(['first'])
})

test('a stranger that could never fit ends alone', () => {
  const { open, ended } = world()
  open('small', 8)
  open('huge', 21)
  expect(ended).toEqual(['huge'])
})

test('a token that exceeds its budget loses the stream that asks for more', () => {
  const { open, ended } = world()
  open('working', 40, 'web')
  open('greedy', 11, 'web')
  open('other', 50, 'db')
  expect(ended).toEqual(['greedy'])
})

test('when the memory is used up, the token with the most gives way', () => {
  const { open, ended } = world()
  open('a1', 30, 'a')
  open('a2', 20, 'a')
  open('b', 45, 'b')
  open('newcomer', 10).assign('c')
  expect(ended).toEqual(['a2'])
})

test('when the streams are used up, the token with the most gives way, or loses its new one', () => {
  const { open, ended } = world()
  for (let at = 1; at <= 6; at++) open(`a${at}`, 1, 'a')
  open('b', 1, 'b')
  expect(ended).toEqual(['a6', 'a5'])
})

test('what is released or assigned no longer counts where it was', () => {
  const { open, ended } = world()
  for (let round = 0; round < 10; round++) {
    const share = open('passing', 20)
    share.assign('web')
    share.resize(50)
    share.release()
    share.release()
    share.resize(1_000)
    share.assign('db')
  }
  expect(ended).toEqual([])
})
