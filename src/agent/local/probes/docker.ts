import type { Readable } from 'node:stream'
import { Cancellation } from '../../../base/cancellation.ts'
import { Tail } from '../checks/check-output.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import { askEngine, engineAddress, sendToEngine } from '../docker-engine.ts'
import { dialErrorText } from './dial.ts'
import { failedWith, type Probe, type ProbeResult } from './probe.ts'
import { statusOf } from './script.ts'

type DockerAction = Extract<CheckAction, { kind: 'docker' }>

/** Runs a program inside a container, through the API of the container engine. */
export function dockerProbe(action: DockerAction, outputBytesMax: number): Probe {
  return (done) => {
    const run = new Cancellation()
    void execute(action, new Tail(outputBytesMax), run.signal).then(done)
    return () => run.cancel()
  }
}

async function execute(
  { container, args }: DockerAction,
  tail: Tail,
  signal: AbortSignal,
): Promise<ProbeResult> {
  try {
    const engine = engineAddress()
    const post = (path: string, body: object) => ({ method: 'POST', path, body, signal }) as const
    const execConfig = { AttachStdout: true, AttachStderr: true, Cmd: args }
    const { Id } = await askEngine<{ Id: string }>(
      engine,
      post(`/containers/${encodeURIComponent(container)}/exec`, execConfig),
    )
    const output = await sendToEngine(engine, post(`/exec/${Id}/start`, { Detach: false, Tty: false }))
    await readFrames(output, (chunk) => tail.add(chunk))
    const { ExitCode } = await askEngine<{ ExitCode: number | null }>(engine, {
      path: `/exec/${Id}/json`,
      signal,
    })
    return { status: statusOf(ExitCode ?? undefined), output: tail.text() }
  } catch (error) {
    // An aborted response does not include the reason.
    const reason = signal.aborted ? 'i/o timeout' : dialErrorText(error as Error, 'docker')
    return failedWith(error, `exec in container ${container} failed: ${reason}`)
  }
}

/** Both outputs arrive in frames with an 8-byte header, whose last 4 bytes are the length. */
async function readFrames(answer: Readable, take: (chunk: Buffer) => void): Promise<void> {
  let head = Buffer.alloc(0)
  let leftBytes = 0
  for await (const chunk of answer) {
    let rest = chunk as Buffer
    while (rest.length > 0) {
      if (leftBytes === 0) {
        const missing = 8 - head.length
        head = Buffer.concat([head, rest.subarray(0, missing)])
        rest = rest.subarray(missing)
        if (head.length < 8) break
        leftBytes = head.readUInt32BE(4)
        head = Buffer.alloc(0)
      }
      take(rest.subarray(0, leftBytes))
      const taken = Math.min(leftBytes, rest.length)
      leftBytes -= taken
      rest = rest.subarray(taken)
    }
  }
}
