import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { httpProbe } from '../../../src/agent/local/probes/http.ts'

const outputOf = (url: string): Promise<string> =>
  new Promise((resolve) => {
    const tls = { serverName: '', skipVerify: false }
    const request = { url, method: 'GET', headers: {}, body: '', followsRedirects: true, tls }
    httpProbe(
      { kind: 'http', intervalMs: 1_000, timeoutMs: 1_000, ...request },
      100,
    )(({ output }) => resolve(output))
  })

test('the password in the URL of a check is sent, and never part of its output', async () => {
  const server = createServer(({ url, headers, socket }, response) => {
    if (url === '/broken') socket.destroy()
    else response.end(headers.authorization === `Basic ${btoa('admin:s3@cret')}` ? 'welcome' : 'no')
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  expect(await outputOf(`http://admin:s3@cret@${host}/a@b`)).toBe(
    `HTTP GET http://admin:***@${host}/a@b: 200 OK Output: welcome`,
  )
  expect(await outputOf(`http://admin:s3@cret@${host}/broken`)).toContain(
    `Get "http://admin:***@${host}/broken": `,
  )
  for (const start of ['http://admin:s3/cret', 'admin:s3cret', 'ftp://admin:s3cret']) {
    expect(await outputOf(`${start}@${host}`)).toContain(`admin:***@${host}"`)
  }
})
