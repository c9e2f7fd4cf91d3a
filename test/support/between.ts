import { expect } from 'vitest'

/** Includes both limits. Unlike `toSatisfy`, it also works in `npm run mutate-cores`. */
export function expectBetween(value: number, min: number, max: number): void {
  expect(value).toBeGreaterThanOrEqual(min)
  expect(value).toBeLessThanOrEqual(max)
}
