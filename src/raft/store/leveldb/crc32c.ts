import { crc32c } from 'node:zlib'

/** Node.js has it since 26.15, but `@types/node` does not. */
declare module 'node:zlib' {
  function crc32c(data: NodeJS.ArrayBufferView): number
}

/**
 * The checksum used by LevelDB: CRC32C, rotated and offset, so that checksums of
 * data that contains checksums stay reliable.
 */
export function maskedCrc32c(bytes: Buffer, from: number, to: number): number {
  const sum = crc32c(bytes.subarray(from, to))
  return (((sum >>> 15) | (sum << 17)) + 0xa282ead8) >>> 0
}
