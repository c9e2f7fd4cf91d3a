import { expect, test } from 'vitest'
import { JoinRound } from '../../../src/gossip/driver/join-round.ts'
import type { Meeting } from '../../../src/gossip/ports.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function roundOf(addresses: number) {
  const clock = new ManualClock()
  const judged: string[] = []
  const judge = (answers: readonly Meeting[]): void =>
    void judged.push(answers.map(({ mark }) => mark).join())
  const round = new JoinRound({ judge }, clock)
  for (let count = 0; count < addresses; count++) round.begin()
  return { clock, judged, answer: (mark: string) => void round.end(true, { mark } as Meeting) }
}

test('the answers are judged together, as soon as the last one arrives', () => {
  const { clock, judged, answer } = roundOf(2)
  answer('a')
  answer('b')
  expect(judged).toEqual(['a,b'])
  clock.advance(2_000)
  expect(judged).toHaveLength(1)
})

test('a silent address holds the others back for 1.5 s, and each late answer is judged at once', () => {
  const { clock, judged, answer } = roundOf(3)
  answer('a')
  clock.advance(1_499)
  expect(judged).toEqual([])
  clock.advance(1)
  answer('b')
  expect(judged).toEqual(['a', 'a,b'])
})
