/** The API of a provider on a loopback address. Requests to any other address fail the test and are never sent. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { askCloud, type CloudContext } from '../../src/cloud/ask.ts'
import { findAll } from '../../src/cloud/discover.ts'
import type { Pair } from '../support/openssl.ts'

export interface Asked {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  readonly headers: http.IncomingHttpHeaders
  readonly body: string
}

type Reply = string | object | { readonly status: number; readonly body: string | object }
/** Undefined: the request is never answered. */
type Answer = (asked: Asked) => Reply | undefined

export interface Found {
  readonly addresses: readonly string[]
  readonly failures: readonly string[]
}

export class MockCloud {
  readonly origin: string
  readonly asked: Asked[] = []
  readonly folder = mkdtempSync(join(tmpdir(), 'proconsul-cloud-'))
  answer: Answer

  private constructor(origin: string, answer: Answer) {
    this.origin = origin
    this.answer = answer
  }

  /** `host` must be a loopback address. */
  static async start(host: string, answer: Answer, tls?: Pair): Promise<MockCloud> {
    const listener: http.RequestListener = async (request, response) => {
      const url = new URL(request.url ?? '', cloud.origin)
      const { method = '', headers } = request
      const body = await text(request)
      const asked = { method, path: url.pathname, query: url.searchParams, headers, body }
      cloud.asked.push(asked)
      const reply = cloud.answer(asked)
      if (reply === undefined) return
      const { status, body: content } =
        typeof reply === 'object' && 'status' in reply && 'body' in reply
          ? (reply as { readonly status: number; readonly body: string | object })
          : { status: 200, body: reply }
      response.writeHead(status).end(typeof content === 'string' ? content : JSON.stringify(content))
    }
    const server = tls ? https.createServer(tls, listener) : http.createServer(listener)
    await new Promise<void>((resolve) => server.listen(0, host, resolve))
    const { port } = server.address() as { readonly port: number }
    const cloud: MockCloud = new MockCloud(`${tls ? 'https' : 'http'}://${host}:${port}`, answer)
    onTestFinished(() => {
      server.closeAllConnections()
      server.close()
      rmSync(cloud.folder, { recursive: true })
    })
    return cloud
  }

  write(name: string, content: string | Buffer): string {
    const file = join(this.folder, name)
    writeFileSync(file, content)
    return file
  }

  /** What an agent with this `retry_join` finds. The environment of the test process has no influence. */
  async find(retryJoin: string, environment: CloudContext['environment'] = {}): Promise<Found> {
    const escaped: string[] = []
    const world: CloudContext = {
      environment,
      home: this.folder,
      podFolder: this.folder,
      ask: (request) => {
        if (new URL(request.url).origin === this.origin) return askCloud(request, environment)
        escaped.push(request.url)
        throw new Error(`a request would leave the test: ${request.url}`)
      },
    }
    const failures: string[] = []
    const addresses = await findAll([retryJoin], (reason) => failures.push(reason), world)
    if (escaped.length > 0) throw new Error(`requests would leave the test: ${escaped.join(', ')}`)
    return { addresses, failures }
  }
}
