import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { compress, compressSegment, decompress } from '../../../src/gossip/wire/lzw.ts'

const text = Buffer.from('TOBEORNOTTOBEORTOBEORNOT')

test('the output is identical to that of Go', () => {
  expect(compress(text).toString('hex')).toBe('00a93c1152e48914274fa80824687061c183090302')
  expect(compress(Buffer.alloc(0)).toString('hex')).toBe('000302')
})

test('streams of old Go releases, without a leading clear code, are decoded', () => {
  expect(decompress(Buffer.from('549e0829f2448a932754041234b8b0e0c1840101', 'hex'), 100)).toEqual(text)
  expect(decompress(Buffer.from('0101', 'hex'), 100)).toHaveLength(0)
})

test('data is unchanged after compression and decompression, even when the code table is full', async () => {
  const repetitive = fc.array(fc.constantFrom('alive', 'dead', '127.0.0.1', '\u0000'), { maxLength: 3_000 })
  const anything = fc.oneof(
    fc.uint8Array({ maxLength: 12_000, size: 'max' }),
    repetitive.map((words) => Buffer.from(words.join(''))),
  )
  await fc.assert(
    fc.property(anything, (plain) => {
      expect(decompress(compress(plain), 1_000_000).equals(plain)).toBe(true)
    }),
    { seed: 1, numRuns: 60 },
  )
})

test('a run of one byte, where each code is used while it is being defined', () => {
  const run = Buffer.alloc(3_000_000, 'a')
  expect(decompress(compress(run), run.length).equals(run)).toBe(true)
})

test('segments can be concatenated, whatever the width of their last code', async () => {
  const [noise] = await fc.sample(fc.noBias(fc.uint8Array({ minLength: 4_200, maxLength: 4_200 })), {
    seed: 1,
  })
  const parts = Array.from({ length: 4_200 }, (_, length) => noise!.subarray(0, length))
  const packed = Buffer.concat([...parts.map(compressSegment), compress(text)])
  expect(decompress(packed, 10_000_000).equals(Buffer.concat([...parts, text]))).toBe(true)
})
