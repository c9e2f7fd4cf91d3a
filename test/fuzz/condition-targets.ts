/** What agents tell the leader about their conditions. */
import { decodeReport } from '../../src/ports/condition-report.ts'
import { isFailure } from '../../src/base/failure.ts'
import type { Target } from './targets.ts'

export const conditionTargets: readonly Target[] = [
  {
    name: 'reports of conditions',
    samples: [Buffer.from(JSON.stringify([{ code: 'files-full', message: 'free some space' }]))],
    open: () => (input) => {
      try {
        decodeReport(input)
      } catch (error) {
        if (!isFailure(error, 'api.bad-request')) throw error
      }
    },
  },
]
