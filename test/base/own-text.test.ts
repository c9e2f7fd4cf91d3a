import { expect, test } from 'vitest'
import { ownPart, ownText } from '../../src/base/own-text.ts'

test.each(['', 'a "name" with \\ and \n', '\ufeff服务 😀', 'half a pair: \ud83d'])(
  'a copy of %j is the same text',
  (text) => {
    expect([ownText(text), ownPart(text, text.padEnd(1_000))]).toEqual([text, text])
  },
)
