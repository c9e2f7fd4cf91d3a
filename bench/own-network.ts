import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'

const unshareArguments = ['--net', 'sh', '-c', 'ip link set lo up && exec "$0" "$@"', ...process.argv]
const enteredFlag = '--in-own-network'

/** Runs this script again with `--inside=SUBJECT`, in a network namespace that has only loopback. Returns the JSON that it prints. Needs root. */
export async function inOwnNetwork<Result>(subject: string): Promise<Result> {
  const child = spawn('unshare', [...unshareArguments, `--inside=${subject}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'close')])
  if (code !== 0) throw new Error(`measuring ${subject} ended with code ${code}`)
  return JSON.parse(output) as Result
}

/** Replaces this process with itself in such a namespace, unless it is there already. */
export function enterOwnNetwork(): void {
  if (process.argv.includes(enteredFlag)) return
  if (process.getuid?.() !== 0)
    throw new Error('this benchmark needs root, for a network namespace of its own')
  process.execve?.('/usr/bin/env', ['env', 'unshare', ...unshareArguments, enteredFlag], process.env)
}
