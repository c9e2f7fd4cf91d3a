import type { Ending } from '../../../domain/ending.ts'

export const givenUp: Ending = {
  cause: 'failing',
  output: 'it was critical for longer than DeregisterCriticalServiceAfter',
}

/** The first bytes as text, without an incomplete character at the end. */
export function cutBytes(bytes: Buffer, bytesMax: number): string {
  return new TextDecoder().decode(bytes.subarray(0, bytesMax), { stream: bytes.length >= bytesMax })
}

/** Marks truncated output of an application as Consul does. */
export function cutOutput(output: string, outputBytesMax: number): string {
  const sizeBytes = Buffer.byteLength(output)
  if (sizeBytes <= outputBytesMax) return output
  const start = cutBytes(Buffer.from(output), outputBytesMax)
  return `${start} ... (captured ${outputBytesMax} of ${sizeBytes} bytes)`
}

export function expiredOutput(lastOutput: string): string {
  const expired = 'TTL expired'
  if (lastOutput === '' || lastOutput.startsWith(expired)) return lastOutput || expired
  return `${expired} (last output before timeout follows): ${lastOutput}`
}

/** Keeps the last bytes of a program's output, because results usually are at the end. */
export class Tail {
  readonly #bytesMax: number
  readonly #chunks: Buffer[] = []
  #keptBytes = 0
  #totalBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#keptBytes += chunk.length
    this.#totalBytes += chunk.length
    for (let first = this.#chunks[0]; first && this.#keptBytes - first.length >= this.#bytesMax;) {
      this.#keptBytes -= first.length
      this.#chunks.shift()
      first = this.#chunks[0]
    }
  }

  text(): string {
    const kept = Buffer.concat(this.#chunks)
    if (this.#totalBytes <= this.#bytesMax) return kept.toString()
    let start = kept.length - this.#bytesMax
    // Do not start within a character.
    while (((kept[start] ?? 0) & 0xc0) === 0x80) start += 1
    return `Captured ${this.#bytesMax} of ${this.#totalBytes} bytes\n...\n${kept.toString('utf8', start)}`
  }
}
