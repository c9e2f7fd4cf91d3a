/** The same answers from a server with threads. Reads that a thread can repeat are sent twice, and the second answer counts. */
import { describe } from 'vitest'
import { aclDifferences } from './acl-differences.ts'
import { withAccessControl, withThreads } from './agents.ts'
import { aclCases, cases } from './case.ts'
import { compareWithRecording } from './comparison.ts'
import { onPurpose } from './on-purpose.ts'
import { recordedRelease } from './recorded.ts'

describe('over HTTP', { tags: 'full' }, () => {
  compareWithRecording({
    recording: recordedRelease,
    cases,
    differences: onPurpose,
    settings: withThreads,
    manner: { readsTwice: true },
  })
})

describe('over HTTPS, with access control', () => {
  compareWithRecording({
    recording: `${recordedRelease}-acl`,
    cases: aclCases,
    differences: aclDifferences,
    settings: [...withAccessControl, ...withThreads],
    manner: { readsTwice: true, usesTls: true },
  })
})
