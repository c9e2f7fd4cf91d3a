/** Loaded in front of a server that runs from the sources. It prints a line for each message of another agent. */
import { subscribe } from 'node:diagnostics_channel'
import type { ServerHttp2Stream } from 'node:http2'
import { LinkSession } from '../../src/agent/link/session.ts'
import { PoolCore } from '../../src/gossip/core/pool-core.ts'
import { acceptsPart } from '../../src/gossip/core/short-joins.ts'

const note = (kind: string): void => console.log(`message: ${kind}`)

subscribe('http2.server.stream.start', (message) => {
  note('connection')
  ;(message as { stream: ServerHttp2Stream }).stream.session?.on('ping', () => note('ping'))
})

const { receive } = LinkSession.prototype
LinkSession.prototype.receive = function (message) {
  for (const { request } of message.frames ?? []) if (request) note(`${request.method} ${request.path}`)
  receive.call(this, message)
}

const { merge } = PoolCore.prototype
PoolCore.prototype.merge = function (state, asked, contact) {
  if (state.join && !asked) note(acceptsPart(state) ? 'join' : 'join that needs the whole pool')
  return merge.call(this, state, asked, contact)
}
