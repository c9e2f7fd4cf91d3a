/** Reports the migration's progress on stderr. */
import type { CliEnvironment } from '../environment.ts'
import type { Content } from './content.ts'
import type { View } from './leader-watch.ts'
import { countsText } from './report.ts'

/** Without a terminal, the status is printed as a log line at this interval. */
const logEveryMs = 60_000

export class Progress {
  readonly #cli: Pick<CliEnvironment, 'printError' | 'color'>
  #lastMessage = ''
  #loggedMs = -Infinity
  /** When the last copy began. Nothing written before that is missing. */
  #copiedMs = 0

  constructor(cli: Pick<CliEnvironment, 'printError' | 'color'>) {
    this.#cli = cli
  }

  copied(content: Content, beganMs: number): void {
    this.#copiedMs = beganMs
    this.#state(`In sync with Consul: ${countsText(content)}`)
  }

  observed({ verdict, status }: View, isInStep: boolean): void {
    switch (verdict.is) {
      case 'leading': {
        const others = status.servers.filter(({ id }) => id !== status.id).map(({ address }) => address)
        this.tell(others.length > 0 ? switchAdvice(status.leaderAddress, others) : singleAdvice)
        const seconds = Math.round((performance.now() - this.#copiedMs) / 1_000)
        if (!isInStep) this.#state(`${seconds} s behind Consul`)
        return
      }
      case 'waiting': {
        const running = [...verdict.running, ...verdict.unknown.map((each) => `${each} (no answer)`)]
        const advice =
          verdict.unknown.length > 0
            ? ' If the unresponsive servers are stopped, start again with -others-stopped.'
            : ''
        return this.tell(
          `Consul has no leader. It can elect one while these servers run, so the last copy waits: ${running.join(', ')}.${advice}`,
        )
      }
      case 'uncertain':
        return this.tell(
          'All other Consul servers are stopped, but one of them may have been the leader after this one, and have newer ' +
            'data. Start them again, wait until there is a leader, and stop all but the leader.',
        )
      case 'final':
      case 'moved':
    }
  }

  /** Prints a message, unless it is the same as the previous one. */
  tell(sentence: string): void {
    if (sentence === this.#lastMessage) return
    this.#lastMessage = sentence
    this.#cli.printError(`${this.#clear}${sentence}`)
  }

  /** On a terminal, this line replaces the last one. */
  #state(line: string): void {
    if (this.#cli.color) return this.#cli.printError(`${this.#clear}${line}\u001B[1A`)
    if (performance.now() < this.#loggedMs + logEveryMs) return
    this.#loggedMs = performance.now()
    this.#cli.printError(line)
  }

  get #clear(): string {
    return this.#cli.color ? '\r\u001B[2K' : ''
  }
}

function switchAdvice(leader: string, others: readonly string[]): string {
  return (
    'Everything is copied, and changes follow. Clients can still use Consul.\n' +
    `To switch, stop Consul on ${others.join(' and ')}, and keep the leader running, ${leader}.`
  )
}

const singleAdvice =
  'Everything is copied, and changes follow. Consul has a single server, which accepts writes until it stops. ' +
  'To switch, let a second Consul server join, wait until it votes, and stop it again.'
