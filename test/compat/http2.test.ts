/** The same answers over HTTP/2. */
import { describe } from 'vitest'
import { aclDifferences } from './acl-differences.ts'
import { withAccessControl } from './agents.ts'
import { aclCases, cases } from './case.ts'
import { compareWithRecording } from './comparison.ts'
import { onPurpose } from './on-purpose.ts'
import { recordedRelease } from './recorded.ts'

const manner = { usesTls: true, usesHttp2: true }

describe('without access control', { tags: 'full' }, () => {
  compareWithRecording({ recording: recordedRelease, cases, differences: onPurpose, manner })
})

describe('with access control', () => {
  compareWithRecording({
    recording: `${recordedRelease}-acl`,
    cases: aclCases,
    differences: aclDifferences,
    settings: withAccessControl,
    manner,
  })
})
