/** An agent that knows the others only through a cloud provider, here a mock on a loopback address. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest'
import { MockCloud } from '../cloud/mock-cloud.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()

// Everything that could ask the host for credentials is given, so no request can leave the test.
vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true')

test('an agent joins instances with a tag, whatever else is in the list', async () => {
  const server = new AgentProcess(`${net}.11`, 'server-1', ['-dev'])
  const found = `<item><instancesSet><item><privateIpAddress>${server.host}</privateIpAddress></item></instancesSet></item>`
  let isThrottled = true
  const cloud = await MockCloud.start(`${net}.10`, () => {
    if (!isThrottled) {
      return `<DescribeInstancesResponse><reservationSet>${found}</reservationSet></DescribeInstancesResponse>`
    }
    isThrottled = false
    return {
      status: 503,
      body: '<Response><Errors><Error><Code>RequestLimitExceeded</Code></Error></Errors></Response>',
    }
  })
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-cloud-'))
  const options = `region=r access_key_id=a secret_access_key=hush endpoint=${cloud.origin}`
  const client = new AgentProcess(`${net}.12`, 'client-1', [
    `-data-dir=${folder}`,
    '-retry-join=provider=awz tag_key=a',
    `-retry-join=provider=aws tag_key=role tag_value=consul ${options}`,
  ])
  onTestFinished(async () => {
    await Promise.all([server, client].map((agent) => agent.kill()))
    rmSync(folder, { recursive: true })
  })
  onTestFailed(() => console.log(client.output))
  await Promise.all([server, client].map((agent) => agent.start()))
  await eventually('the client has joined', async () => {
    const members = await client.get<readonly object[]>('/v1/agent/members')
    return members.length === 2
  })
  for (const warning of [
    'unknown provider "awz"; expected aws, azure, gce, k8s',
    'returned status 503: RequestLimitExceeded',
  ])
    await eventually(`the log says: ${warning}`, () => client.output.includes(warning))
  const self = await client.api.request('GET', '/v1/agent/self')
  expect(client.output + self.body.toString()).not.toContain('hush')
})

test("the program assumes a role with a container's credentials, and reaches STS through the proxy", async () => {
  const temporary = { SecretAccessKey: 's', Token: 't', Expiration: '2100-01-01T00:00:00Z' }
  const role = `<AccessKeyId>assumed</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>`
  const cloud = await MockCloud.start(`${net}.20`, ({ path }) =>
    path === '/container'
      ? { AccessKeyId: 'container', ...temporary }
      : `<AssumeRoleResponse><AssumeRoleResult><Credentials>${role}</Credentials></AssumeRoleResult></AssumeRoleResponse>`,
  )
  const environment = {
    HOME: cloud.folder,
    AWS_CONFIG_FILE: cloud.write('config', '[default]\nrole_arn = a\ncredential_source = EcsContainer'),
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${cloud.origin}/container`,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: cloud.origin,
    // Loopback, in a form that is not exempt from proxies. Nothing listens on this port.
    AWS_ENDPOINT_URL_STS: `http://[::ffff:${net}.20]:1`,
    HTTP_PROXY: cloud.origin,
    http_proxy: cloud.origin,
  }
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)
  const agent = new AgentProcess(`${net}.21`, 'client-2', [
    `-data-dir=${join(cloud.folder, 'data')}`,
    `-retry-join=provider=aws tag_key=role tag_value=consul region=r endpoint=${cloud.origin}`,
  ])
  onTestFinished(async () => {
    await agent.kill()
    for (const name of Object.keys(environment)) vi.stubEnv(name, undefined)
  })
  onTestFailed(() => console.log(agent.output))
  await agent.start()
  await eventually('the agent has searched', () => cloud.asked.length >= 3)
  const signers = cloud.asked.map(({ headers }) => /Credential=(\w+)/.exec(headers.authorization ?? '')?.[1])
  expect(signers.slice(0, 3)).toEqual([undefined, 'container', 'assumed'])
})
