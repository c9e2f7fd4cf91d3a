/** An agent that has joined a large pool, and has only a part of it so far. */
import { expect, test } from 'vitest'
import type { AgentContext } from '../../src/api/agent-context.ts'
import { callOf } from '../../src/api/call.ts'
import { forceLeave, list, listConsulAgents } from '../../src/api/v1/agent-members.ts'
import { failure } from '../../src/base/failure.ts'
import type { Membership } from '../../src/ports/membership.ts'
import { apiRequest } from '../../src/ports/request.ts'
import type { ClassifiedRequest } from '../../src/ports/route.ts'

const refuse = (): Promise<never> => Promise.reject(failure('gossip.pool-incomplete', { waitedMs: 5_000 }))
const membership: Membership = { members: () => [], untilWhole: refuse, forceLeave: refuse, join: refuse }

test.each(Object.entries({ list, listConsulAgents, forceLeave }))('%s says so', async (_, handler) => {
  const request = { ...apiRequest('GET', '/v1/agent/members'), route: { pattern: '' } }
  const reply = handler({ membership } as AgentContext, callOf(request as unknown as ClassifiedRequest))
  await expect(reply).rejects.toMatchObject({ status: 503, code: 'gossip.pool-incomplete' })
})
