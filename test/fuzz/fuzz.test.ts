/** A short look; `npm run fuzz -- --minutes=10` takes a long one, and finds what hangs or grows too. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../src/base/random.ts'
import { isFull } from '../support/full.ts'
import { mutate } from './mutate.ts'
import { targets } from './targets.ts'

test.each(targets.map((target) => [target.name, target] as const))(
  '%s: no bytes make it throw',
  async (_name, { samples, open }) => {
    const random = seededRandom(1)
    const feed = open()
    let input: Buffer = Buffer.alloc(0)
    try {
      for (let inputs = 0; inputs < (isFull ? 3_000 : 600); inputs++) {
        input = mutate(samples, random)
        await feed(input)
      }
    } catch (error) {
      expect.fail(`${String(error)}; given ${input.toString('hex')}`)
    }
  },
  600_000,
)
