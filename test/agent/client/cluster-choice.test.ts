import { expect, test } from 'vitest'
import { ClusterChoice } from '../../../src/agent/client/cluster-choice.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'

/** A name begins with the letter of its cluster, or with `-` for none, and ends with `!` if the server yields. */
function chooser(): (names: string) => string {
  const choice = new ClusterChoice()
  const serverOf = (node: string) =>
    ({ node, cluster: node.replace(/[-\d!]/g, ''), yields: node.endsWith('!') }) as ServerMember
  return (names) =>
    choice
      .among(names.split(' ').map(serverOf))
      .map(({ node }) => node)
      .join(' ')
}

test('a client agent stays with its cluster while a server of it is alive, and then moves for good', () => {
  const among = chooser()
  expect(among('a1')).toBe('a1')
  expect(among('a1 b1 b2 -1')).toBe('a1 -1')
  expect(among('b1 b2')).toBe('b1 b2')
  expect(among('a1 a2 a3 b1')).toBe('b1')
})

test('one that starts between two clusters takes the larger', () => {
  expect(chooser()('a1 b1 b2')).toBe('b1 b2')
})

test('it leaves a server that yields, unless it knows no other', () => {
  const among = chooser()
  expect(among('a1')).toBe('a1')
  expect(among('a1!')).toBe('a1!')
  expect(among('a1! b1')).toBe('b1')
})
