/** Backups in the bucket of a real S3-compatible server: MinIO, from `scripts/get-programs.sh`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { S3Client } from '@bradenmacdonald/s3-lite-client'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, need, Program } from './program.ts'

const net = await claimNet()
const folder = new Folder()
const server = new AgentProcess(`${net}.1`, 'server-1', ['-dev'])
const endpoint = `http://${net}.2:9000`
const environment = {
  AWS_ACCESS_KEY_ID: 'backup-user',
  AWS_SECRET_ACCESS_KEY: 'backup-secret',
  AWS_S3_ENDPOINT: endpoint,
  // No mistake may lead to the real ones.
  AWS_ENDPOINT_URL_STS: endpoint,
  AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint,
}
const client = new S3Client({
  endPoint: endpoint,
  region: 'us-east-1',
  bucket: 'backups',
  accessKey: environment.AWS_ACCESS_KEY_ID,
  secretKey: environment.AWS_SECRET_ACCESS_KEY,
})
let minio: Program | undefined

beforeAll(async () => {
  const settings = {
    MINIO_ROOT_USER: environment.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: environment.AWS_SECRET_ACCESS_KEY,
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
    HOME: folder.path,
  }
  minio = new Program('env', [
    ...Object.entries(settings).map(([name, value]) => `${name}=${value}`),
    need('minio'),
    'server',
    `--address=${new URL(endpoint).host}`,
    join(folder.path, 'store'),
  ])
  await Promise.all([
    server.start(),
    minio.ready(async () => (await fetch(`${endpoint}/minio/health/ready`)).ok),
  ])
  await client.makeBucket('backups')
})
afterAll(async () => {
  await minio?.stop()
  await server.kill()
  folder.remove()
})

const backUp = (
  flags: readonly string[] = [],
  secret = environment.AWS_SECRET_ACCESS_KEY,
): Promise<Outcome> =>
  run(
    [
      'snapshot',
      'agent',
      '-interval=0',
      `-http-addr=${server.host}:8500`,
      '-aws-s3-bucket=backups',
      ...flags,
    ],
    { ...environment, AWS_SECRET_ACCESS_KEY: secret },
  )

async function keys(): Promise<string[]> {
  const found = []
  for await (const { key } of client.listObjects()) found.push(key)
  return found
}

test('backups are saved, counted and encrypted, also those that need several parts', async () => {
  // The other tests would save all of it again and again.
  onTestFinished(async () => {
    await server.api.request('DELETE', '/v1/kv/', { query: 'recurse' })
  })
  // Random text, which gzip cannot make small: more than one part of 16 MiB.
  for (let at = 0; at < 60; at += 1) {
    const body = Buffer.concat(
      Array.from({ length: 6 }, () => crypto.getRandomValues(new Uint8Array(60_000))),
    )
    await server.api.request('PUT', `/v1/kv/${at}`, { body })
  }
  const keyFile = folder.write('key', 'correct horse battery staple')
  for (let count = 0; count < 3; count += 1) {
    const { stdout, stderr } = await backUp(['-retain=2', `-encryption-key-file=${keyFile}`])
    expect(stderr).toBe('')
    expect(stdout).toMatch(
      /^Saved and verified consul-\d+\.snap to index \d+, in s3:\/\/backups\/consul-snapshot\/$/m,
    )
  }
  const [first = '', ...more] = await keys()
  expect(more).toHaveLength(1)
  expect(first).toMatch(/^consul-snapshot\/consul-\d{19}\.snap$/)
  const file = join(folder.path, 'backup.snap')
  writeFileSync(file, Buffer.from(await (await client.getObject(first)).arrayBuffer()))
  const { stdout } = await run(['snapshot', 'inspect', `-encryption-key-file=${keyFile}`, file])
  expect(stdout).toMatch(/^ KVS +60 /m)
})

test('old backups are removed although the store drops the leading slash of the prefix', async () => {
  for (let count = 0; count < 2; count++) await backUp(['-aws-s3-key-prefix=/lead', '-retain=1'])
  expect((await keys()).filter((key) => key.includes('lead/'))).toHaveLength(1)
})

test('a prefix may contain any character', async () => {
  const flags = ["-aws-s3-key-prefix=a b+c/d&e=(ü)*'%", '-retain=1']
  expect([(await backUp(flags)).stderr, (await backUp(flags)).stderr]).toEqual(['', ''])
  expect((await keys()).filter((key) => key.startsWith('a b+c/d'))).toHaveLength(1)
})

test.each([
  { what: 'a wrong secret', flags: [], secret: 'wrong-secret', says: 'signature' },
  {
    what: 'an unknown bucket',
    flags: ['-aws-s3-bucket=unknown'],
    secret: undefined,
    says: 's3://unknown/consul-snapshot/: The specified bucket does not exist',
  },
  {
    what: 'a closed port',
    flags: [`-aws-s3-endpoint=http://${net}.3:9000`],
    secret: undefined,
    says: 'ECONNREFUSED',
  },
])('$what leads to an error that says so', async ({ flags, secret, says }) => {
  const { code, stderr } = await backUp(flags, secret)
  expect(stderr).toContain(says)
  expect(code).toBe(1)
})
