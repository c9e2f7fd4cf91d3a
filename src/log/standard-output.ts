import { fstatSync } from 'node:fs'
import { LineWriter } from '../system/files/line-writer.ts'
import { writeWhileRead } from './unread.ts'

/**
 * Writes an agent's output without blocking, and drops what is not consumed. Node.js itself writes to files synchronously, so a stalled
 * disk would stop an agent whose output is redirected to a file.
 */
export function openOutput(
  stream: NodeJS.WriteStream & { readonly fd: number },
  name: string,
): (data: string | Uint8Array) => void {
  if (!isFile(stream.fd)) return (data) => writeWhileRead(stream, data)
  return new LineWriter({ name, descriptor: () => stream.fd, onFailure: () => {} }).write
}

function isFile(descriptor: number): boolean {
  try {
    return fstatSync(descriptor).isFile()
  } catch {
    return false // Windows cannot describe every kind of output.
  }
}
