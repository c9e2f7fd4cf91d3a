/** The endpoints that need a cluster key answer as described. `Agent` checks each response. */
import { expect, onTestFinished, test } from 'vitest'
import { ClusterKey } from '../../src/features/enrolment/cluster-key.ts'
import { SecuredSite } from '../e2e/enrolment/secured-site.ts'
import { Agent, hosts } from './agents.ts'
import { parseCase } from './case.ts'
import { requestFault } from './described.ts'

const terms = { Unlimited: true, Permanent: true, NodePrefix: 'web-', Ephemeral: true, Policies: ['hosts'] }

test('a host is invited, read and removed', async () => {
  const site = new SecuredSite(hosts.proconsul.replace(/\.1$/, ''))
  const flags = [
    '-server',
    '-bootstrap-expect=1',
    '-node=server-1',
    `-data-dir=${site.folder}/server`,
    `-cluster-key-file=${site.file('cluster.key', site.key)}`,
    `-hcl=acl { tokens { default = "${new ClusterKey(site.key).token('operator')}" } }`,
  ]
  const server = new Agent('proconsul', [], { host: hosts.proconsul, flags })
  onTestFinished(() => server.stop().finally(() => site.stop()))
  const caseOf = (line: string) => parseCase(line, { area: 'enrolment', heading: '' })
  const statusOf = async (line: string): Promise<number> => (await server.send(caseOf(line))).status
  await server.ready()
  await server.ask(caseOf('until "Fingerprint" GET /v1/operator/cluster-key'))

  expect(requestFault('PUT', '/v1/invitation', terms)).toBeUndefined()
  const { body } = await server.send(caseOf(`fleet = PUT /v1/invitation ${JSON.stringify(terms)}`))
  await site.host(2, 'web-1', (JSON.parse(String(body)) as { Secret: string }).Secret).start()
  for (const line of [
    'PUT /v1/invitation {"Uses":2,"TTL":"1h"}',
    'GET /v1/invitations',
    'GET /v1/hosts',
    'GET /v1/host/web-1',
    'DELETE /v1/invitation/{fleet.ID}',
    'DELETE /v1/host/web-1',
    'DELETE /v1/host/web-1?stolen',
  ])
    expect(await statusOf(line), line).toBe(200)
  for (const line of ['GET /v1/host/web-1', 'DELETE /v1/host/web-2', 'DELETE /v1/invitation/absent'])
    expect(await statusOf(line), line).toBe(404)
})
