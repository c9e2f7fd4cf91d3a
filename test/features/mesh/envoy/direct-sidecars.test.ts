import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { directSidecars } from './direct-sidecars.ts'

/** Envoy closes the connections of a listener that changes, so an upgrade must not change one by accident. */
test('a sidecar that is not transparent gets the same resources as from release 0.10.0', () => {
  expect(directSidecars()).toBe(
    readFileSync(new URL('testdata/direct-sidecars-0.10.0.txt', import.meta.url), 'utf8'),
  )
})
