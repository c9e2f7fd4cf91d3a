import { hash, timingSafeEqual } from 'node:crypto'

/** Takes the same time wherever they differ. An empty secret matches nothing. */
export const isSameSecret = (given: string, expected: string): boolean =>
  given !== '' && timingSafeEqual(hash('sha256', given, 'buffer'), hash('sha256', expected, 'buffer'))
