/** What agents and servers tell each other about consumers. */
import { isFailure } from '../../src/base/failure.ts'
import { decodeQuestion, decodeReport, encodeQuestion } from '../../src/features/consumers/protocol.ts'
import type { Target } from './targets.ts'

const row = {
  kind: 'key',
  name: 'a',
  via: 'http',
  address: '',
  accessorId: '',
  ageMs: 1,
  isWatching: false,
  index: 2,
}

export const consumerTargets: readonly Target[] = [
  {
    name: 'questions about consumers',
    samples: [encodeQuestion('11111111-2222-4333-8444-555555555555', { topic: 'key', name: 'a/b' })],
    open: () => decodeQuestion,
  },
  {
    name: 'reports of consumers',
    samples: [Buffer.from(JSON.stringify({ node: 'a', rows: [row] }))],
    open: () => (input) => {
      try {
        decodeReport(input)
      } catch (error) {
        if (!isFailure(error, 'api.bad-request')) throw error
      }
    },
  },
]
