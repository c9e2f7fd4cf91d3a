/** Backups in a bucket that fails. One server on loopback is S3, STS and the metadata service. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startListener, type Listener } from '../../src/api/index.ts'
import { storeOf } from '../../src/cli/backup/agent-flags.ts'
import { bucketUrl } from '../../src/cli/backup/bucket-url.ts'
import { registryWorld } from '../support/api-world.ts'
import { runWith } from './fake-environment.ts'
import { routes } from '../support/routes.ts'

const host = '127.0.15.4'
let listener: Listener
beforeAll(async () => {
  listener = await startListener({ routes, handler: registryWorld().api }, { host, port: 0 })
})
afterAll(() => listener.stop())

type Fault = (response: ServerResponse, object: Buffer) => void

const refuse =
  (status: number, code: string): Fault =>
  (response) =>
    response.writeHead(status).end(`<Error><Code>${code}</Code><Message>No.</Message></Error>`)
const reset: Fault = (response) => response.destroy()
const cut: Fault = (response, object) =>
  response
    .writeHead(200, { 'Content-Length': object.length })
    .write(object.subarray(0, 50), () => response.destroy())
const short: Fault = (response, object) => response.end(object.subarray(0, 50))
const corrupt: Fault = (response, object) => response.end(Buffer.alloc(object.length))

function actionOf(method: string | undefined, { pathname, searchParams: query }: URL): string {
  if (pathname.startsWith('/latest/')) return 'metadata'
  if (query.has('list-type')) return 'list'
  if (query.has('uploads')) return 'begin'
  if (!query.has('uploadId')) return method?.toLowerCase() ?? ''
  return method === 'PUT' ? 'part' : method === 'POST' ? 'complete' : 'abort'
}

/** `faults`: what happens to the first requests of each kind. */
async function bucket(faults: Readonly<Record<string, Fault[]>> = {}) {
  const objects = new Map<string, Buffer>()
  const parts: Buffer[] = []
  const actions: string[] = []
  const requests: IncomingMessage[] = []
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<unknown> => {
    const url = new URL(request.url ?? '', origin)
    const [action, key, body] = [actionOf(request.method, url), url.pathname, await buffer(request)]
    actions.push(action)
    requests.push(request)
    const fault = faults[action]?.shift()
    if (fault) return fault(response, objects.get(key) ?? body)
    if (action === 'metadata')
      return response.end(key.endsWith('/r') ? '{"AccessKeyId":"host","SecretAccessKey":"s"}' : 'r')
    // As with Object Lock.
    if (
      body.length > 0 &&
      request.headers['content-md5'] !== createHash('md5').update(body).digest('base64')
    ) {
      return refuse(400, 'InvalidRequest')(response, body)
    }
    if (action === 'list') return response.end('<ListBucketResult></ListBucketResult>')
    if (action === 'begin') {
      return response.end(
        '<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>',
      )
    }
    if (action === 'put') objects.set(key, body)
    if (action === 'part') parts.push(body)
    if (action === 'complete') objects.set(key, Buffer.concat(parts))
    if (action === 'delete') objects.delete(key)
    return response.setHeader('ETag', '"e"').end(action === 'get' ? objects.get(key) : '')
  }
  const server = createServer((request, response) => void answer(request, response)).listen(0, host)
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const origin: string = `http://${host}:${(server.address() as AddressInfo).port}`
  const environment = {
    HOME: '/nonexistent',
    AWS_ACCESS_KEY_ID: 'a',
    AWS_SECRET_ACCESS_KEY: 's',
    AWS_S3_ENDPOINT: origin,
    AWS_ENDPOINT_URL_STS: origin,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: origin,
  }
  const argv = [
    'snapshot',
    'agent',
    `-http-addr=${host}:${listener.address.port}`,
    '-interval=0',
    '-aws-s3-bucket=b',
  ]
  const backUp = (changes: Record<string, string> = {}, ...flags: string[]) =>
    runWith([...argv, ...flags], { environment: { ...environment, ...changes } })
  const write = async (bytes: number): Promise<void> => {
    const store = await storeOf({ 'aws-s3-bucket': 'b' }, environment)
    await store.write('big', new Blob([Buffer.alloc(bytes, 1)]).stream(), new AbortController().signal)
  }
  return { origin, objects, actions, requests, backUp, write }
}

test('requests that fail temporarily are repeated', async () => {
  const { backUp, objects } = await bucket({
    list: [refuse(500, 'InternalError')],
    put: [reset],
    get: [refuse(503, 'SlowDown'), cut],
  })
  expect(await backUp()).toMatchObject({ code: 0, stderr: '' })
  expect(objects.size).toBe(1)
})

test.each([
  { get: [refuse(403, 'AccessDenied')], says: 'No. (AccessDenied)' },
  { get: [cut, cut, cut], says: 'the download was interrupted' },
  { get: [short, short, short], says: 'got 50 of' },
])('a backup that cannot be read is kept: $says', async ({ get, says }) => {
  const { backUp, objects } = await bucket({ get })
  const { code, stderr } = await backUp()
  expect(stderr).toContain('was saved and is kept')
  expect(stderr).toContain(says)
  expect({ code, kept: objects.size }).toEqual({ code: 1, kept: 1 })
})

test('a backup that was read completely and is wrong is removed', async () => {
  const { backUp, actions } = await bucket({ get: [corrupt] })
  expect((await backUp()).stderr).toContain('the backup is damaged')
  expect(actions).toEqual(['list', 'put', 'get', 'delete'])
})

const partBytes = 16 * 1_024 * 1_024

test('parts are repeated, as is a completion that fails with status 200', async () => {
  const { write, objects, actions } = await bucket({
    part: [refuse(503, 'SlowDown')],
    complete: [refuse(200, 'InternalError')],
  })
  await write(partBytes)
  expect(actions).toEqual(['begin', 'part', 'part', 'complete', 'complete'])
  expect(objects.get('/b/consul-snapshot/big')?.length).toBe(partBytes)
})

test('an upload ends at the first part that is refused, and is aborted', async () => {
  const { write, actions } = await bucket({ part: [refuse(403, 'AccessDenied')] })
  await expect(write(partBytes + 1)).rejects.toThrow('AccessDenied')
  expect(actions).toEqual(['begin', 'part', 'abort'])
})

test('the role of the host signs, but never in place of a chosen profile or half a key', async () => {
  const { backUp, requests, actions } = await bucket()
  const none = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' }
  expect((await backUp({ ...none, AWS_PROFILE: 'prod' })).stderr).toContain(
    'the AWS profile "prod" is not in',
  )
  expect((await backUp({ AWS_SECRET_ACCESS_KEY: '' })).stderr).toContain('the access key is incomplete')
  for (const flag of ['-aws-access-key-id=a', '-aws-secret-access-key=s', '-aws-session-token=t'])
    expect((await backUp(none, flag)).stderr).toContain('the access key is incomplete')
  expect(actions).toEqual([])
  expect(await backUp(none)).toMatchObject({ code: 0, stderr: '' })
  expect(requests.at(-1)?.headers.authorization).toContain('Credential=host/')
})

test.each([
  { flag: '-aws-s3-server-side-encryption', header: 'AES256' },
  { flag: '-aws-s3-enable-kms', header: 'aws:kms' },
])('$flag asks for $header', async ({ flag, header }) => {
  const { backUp, requests } = await bucket()
  await backUp({}, flag)
  expect(requests.find(({ method }) => method === 'PUT')?.headers['x-amz-server-side-encryption']).toBe(
    header,
  )
})

test('requests go through the proxy in the environment', async () => {
  const { backUp, origin, requests } = await bucket()
  // Loopback too, but not in a form that is exempt from proxies.
  const store = `http://[::ffff:7f00:f04]:${new URL(origin).port}`
  expect(await backUp({ AWS_S3_ENDPOINT: store, HTTP_PROXY: origin })).toMatchObject({ code: 0, stderr: '' })
  expect(requests.filter(({ url }) => !url?.startsWith(store))).toEqual([])
})

test.each([
  ['backups', 'eu-west-1', 'https://backups.s3.eu-west-1.amazonaws.com/'],
  ['backups.example.com', 'eu-west-1', 'https://s3.eu-west-1.amazonaws.com/backups.example.com/'],
  ['backups', 'cn-north-1', 'https://backups.s3.cn-north-1.amazonaws.com.cn/'],
  ['backups', 'eusc-de-east-1', 'https://backups.s3.eusc-de-east-1.amazonaws.eu/'],
])('the bucket %s in %s is at %s', (name, region, url) => {
  expect(bucketUrl({ bucket: name, region, endpoint: undefined, pathStyle: false })).toBe(url)
})
