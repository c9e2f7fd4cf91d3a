/** Whether `parser-events.ts` works on this Node.js. */
import { createServer } from 'node:http'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { endAsWritten, intercept, isResponding, replay, type RequestHead } from './parser-events.ts'

/** Raise this only after `npm run fuzz -- --target=lean` has passed on the new version. */
const testedMajor = 26
const methods = ['DELETE', 'GET', 'POST', 'PUT'] as const

export function canInterceptParser(version = process.versions.node): boolean {
  try {
    return parseInt(version, 10) === testedMajor && methods.every(survivesReplay)
  } catch {
    return false
  }
}

/** Withholds one request and replays it, without any I/O. */
function survivesReplay(method: string): boolean {
  const seen: unknown[] = []
  let head: RequestHead | undefined
  const socket = new Duplex({ read() {}, write() {} }) as Socket
  const server = createServer((request, response) => {
    endAsWritten(response)
    seen.push(request.method, request.url, request.headers.host)
  })
  try {
    server.emit('connection', socket)
    intercept(socket, {
      takeHead: (given) => (head = given) !== undefined,
      takeBody: (bytes) => seen.push(bytes) > 0,
      takeEnd: () => seen.push(head?.method, isResponding(socket)) > 0,
      afterRead() {},
    })
    socket.emit('data', Buffer.from(`${method} /a HTTP/1.1\r\nHost: agent\r\nContent-Length: 4\r\n\r\nbody`))
    if (head) replay(socket, head, Buffer.from('body'), true)
    const isAsExpected = seen.join(' ') === `body ${method} false ${method} /a agent`
    return isAsExpected && isResponding(socket) && socket.writableLength === 0
  } finally {
    socket.destroy()
  }
}
