/** The streams and callbacks of `node:zlib` work in the thread pool. These convert all at once instead. */
import { Transform } from 'node:stream'
import { gunzipSync, gzipSync, type ZlibOptions } from 'node:zlib'
import { timers } from '../kernel/timers.ts'

function atTheEnd(convert: (bytes: Buffer) => Buffer): Transform {
  const chunks: Buffer[] = []
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      chunks.push(Buffer.from(chunk))
      done()
    },
    flush(done) {
      try {
        this.push(convert(Buffer.concat(chunks)))
      } catch (error) {
        return done(error as Error)
      }
      done()
    },
  })
}

export const simulatedZlib = {
  createGzip: (options?: ZlibOptions) => atTheEnd((bytes) => gzipSync(bytes, options)),
  createGunzip: () => atTheEnd((bytes) => gunzipSync(bytes)),
  gzip(bytes: Buffer, options: ZlibOptions, done: (error: null, result: Buffer) => void): void {
    timers.setImmediate(() => done(null, gzipSync(bytes, options)))
  },
}
