/** The guard for `ECDHCurves`, from an agent's gossip tags to the refusal. */
import { expect, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../../support/agent-process.ts'
import { claimNet } from '../../support/loopback-net.ts'

test('curves are refused while an agent is below level 10, and the refusal names it', async () => {
  const agent = new AgentProcess(`${await claimNet()}.1`, 'held', ['-dev', '-hcl=format_level = 9'])
  onTestFinished(async () => {
    await agent.kill()
  })
  await agent.start()
  const entry = { Kind: 'mesh', TLS: { Incoming: { ECDHCurves: ['X25519'] } } }
  await expect(agent.put('/v1/config', entry)).rejects.toThrow('on every agent; upgrade held')
})
