/** The endpoints of access control, with access control on: the answers of Consul 1.22.5, or a listed difference. */
import { aclDifferences } from './acl-differences.ts'
import { withAccessControl } from './agents.ts'
import { aclCases } from './case.ts'
import { compareWithRecording } from './comparison.ts'
import { recordedRelease } from './recorded.ts'

compareWithRecording({
  recording: `${recordedRelease}-acl`,
  cases: aclCases,
  differences: aclDifferences,
  settings: withAccessControl,
})
