import { expect, test } from 'vitest'
import { statsOf, type StatsSources } from '../../src/agent/stats.ts'

test('known_servers counts only servers that are alive', () => {
  const members = ['alive', 'failed', 'left'].flatMap((status) =>
    ['consul', 'node'].map((role) => ({ status, tags: { role } })),
  )
  const sources = {
    config: { server: false },
    pools: { lan: { members: () => members, stats: () => ({}) } },
    locals: [{ checks: () => new Map(), services: () => new Map() }],
    certificates: {},
    conditions: { current: () => [] },
  }
  expect(statsOf(sources as unknown as StatsSources)['consul']).toMatchObject({ known_servers: '1' })
})
