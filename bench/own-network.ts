import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'

/** Runs this script again with `--inside=SUBJECT`, in a network namespace that has only loopback. Returns the JSON that it prints. Needs root. */
export async function inOwnNetwork<Result>(subject: string): Promise<Result> {
  const inside = 'ip link set lo up && exec "$0" "$@"'
  const child = spawn('unshare', ['--net', 'sh', '-c', inside, ...process.argv, `--inside=${subject}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'close')])
  if (code !== 0) throw new Error(`measuring ${subject} ended with code ${code}`)
  return JSON.parse(output) as Result
}
