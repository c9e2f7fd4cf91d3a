/** `connect proxy` as a real process. */
import { spawn, type ChildProcess } from 'node:child_process'
import { proconsul } from './agent-process.ts'
import { eventually } from './eventually.ts'

export class ProxyProcess {
  output = ''
  /** Resolves with the exit code. */
  readonly ended: Promise<number | null>
  readonly #child: ChildProcess

  /** `agent` is the host of the agent. */
  constructor(agent: string, flags: readonly string[], program = proconsul) {
    const args = ['connect', 'proxy', `-http-addr=${agent}:8500`, ...flags]
    const child = (this.#child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] }))
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => (this.output += String(chunk)))
    this.ended = new Promise((resolve) => child.on('close', resolve))
  }

  /** Resolves when its log has so many lines with this text. */
  async logs(text: string, count = 1): Promise<void> {
    await eventually(`the proxy logs "${text}"`, () => this.output.split(text).length > count)
  }

  kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    this.#child.kill(signal)
    return this.ended
  }
}
