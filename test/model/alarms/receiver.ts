/** The program that gets the messages of all watches. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Row, Watch } from '../spec/messages.ts'

export const receiverPort = 9093

/** As a firewall does, the receiver refuses every message with this text. */
export const refusedOutput = 'SELECT * FROM orders WHERE 1=1'

interface MessageJson {
  readonly ID: string
  readonly Watch: Watch
  readonly Event: string
  readonly Time: string
  readonly Checks: readonly Record<'Node' | 'ServiceID' | 'ServiceName' | 'CheckID', string>[]
}

export interface Message {
  readonly watch: Watch
  readonly timeMs: number
  readonly rows: readonly Row[]
}

export class Receiver {
  isUp = true
  /** The accepted bodies. */
  output = ''
  readonly #ids = new Set<string>()
  readonly #unread: Message[] = []
  readonly #server = createServer((request, response) => {
    const answer = (body: string): void =>
      void response.writeHead(this.#statusFor(body), { connection: 'close' }).end()
    text(request).then(answer, () => {})
  })

  async start(host: string): Promise<void> {
    await once(this.#server.listen(receiverPort, host), 'listening')
  }

  /** The messages since the last call, without those that came again after an election. */
  take(): Message[] {
    return this.#unread.splice(0)
  }

  stop(): void {
    this.#server.close()
  }

  #statusFor(body: string): number {
    if (!this.isUp) return 503
    if (body.includes(refusedOutput)) return 403
    this.output += `${body}\n`
    const { ID, Watch: watch, Event: event, Time, Checks } = JSON.parse(body) as MessageJson
    const rows = Checks.map((row) => ({
      event,
      service: row.ServiceName,
      key: `${row.Node}/${row.ServiceID}/${row.CheckID}`,
    }))
    if (!this.#ids.has(ID)) this.#unread.push({ watch, timeMs: Date.parse(Time), rows })
    this.#ids.add(ID)
    return 200
  }
}
