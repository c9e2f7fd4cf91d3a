/** Our proxy and Consul's call each other, on an agent of Consul that denies by default. */
import { execFileSync } from 'node:child_process'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { findProgram } from '../../support/find-program.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { closed, EchoService, openCall } from '../../support/tcp-service.ts'

const consul = findProgram('consul')
/** `default_intention_policy` came with 1.18. */
const isRecent =
  consul !== undefined && !/v1\.(\d|1[0-7])\./.test(execFileSync(consul, ['version']).toString())

test.skipIf(!isRecent)("it works with Consul's agent and Consul's proxy", async () => {
  const host = `${await claimNet()}.1`
  const agent = new AgentProcess(host, 'consul', ['-dev', '-hcl=default_intention_policy = "deny"'])
  agent.program = consul as string
  const service = await new EchoService('db').listen({ host, port: 8000 })
  const proxies: ProxyProcess[] = []
  onTestFailed(() => console.log(proxies.map(({ output }) => output).join('\n---\n')))
  onTestFinished(async () => {
    service.close()
    await Promise.all([agent, ...proxies].map((each) => each.kill()))
  })
  await agent.start()
  await eventually('the authority is ready', () => agent.get('/v1/agent/connect/ca/leaf/db'))
  const bind = (DestinationName: string, LocalBindPort: number) => ({
    DestinationName,
    LocalBindAddress: host,
    LocalBindPort,
  })
  for (const [Name, Upstreams] of [
    ['db', [bind('web', 9001)]],
    ['web', [bind('db', 9002)]],
  ] as const) {
    const Proxy = { LocalServiceAddress: host, Upstreams }
    const SidecarService = { Checks: [{ TTL: '1h', Status: 'passing' }], Proxy }
    await agent.put('/v1/agent/service/register', {
      Name,
      Address: host,
      Port: 8000,
      Connect: { SidecarService },
    })
  }
  const ours = new ProxyProcess(host, ['-sidecar-for=db'])
  proxies.push(ours, new ProxyProcess(host, ['-sidecar-for=web'], consul))
  const open = (port: number) =>
    eventually(`port ${port} leads to the service`, () => openCall({ host, port }))
  await eventually('the default denies', async () => {
    await openCall({ host, port: 9002 }).catch(() => {})
    return ours.output.includes('the default is deny')
  })
  expect(service.reached).toBe(0)
  const intend = (Name: string, source: string, Action: string) =>
    agent.put('/v1/config', { Kind: 'service-intentions', Name, Sources: [{ Name: source, Action }] })
  await agent.put('/v1/config', { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'tcp' } })
  await agent.put('/v1/config', { Kind: 'mesh', TLS: { Outgoing: { TLSMaxVersion: 'TLSv1_2' } } })
  await Promise.all([intend('db', 'web', 'allow'), intend('web', 'db', 'allow')])
  const [toTheirs, toOurs] = [await open(9001), await open(9002)]
  await intend('db', 'web', 'deny')
  await closed(toOurs)
  expect(toTheirs.closed).toBe(false)
  expect(ours.output).not.toContain('cannot read')
})
