/** Every case: we answer as Consul 1.22.5 did when it was asked, or the difference is written down with its reason. */
import { expect, test } from 'vitest'
import { cases } from './case.ts'
import { compareWithRecording } from './comparison.ts'
import { onPurpose } from './on-purpose.ts'
import { recordedRelease } from './recorded.ts'

test('there are cases for everything', () => {
  expect(cases.filter(({ until }) => until === undefined).length).toBeGreaterThanOrEqual(1_518)
})

compareWithRecording({ recording: recordedRelease, cases, differences: onPurpose })
