const castagnoli = Uint32Array.from({ length: 256 }, (_, byte) => {
  let value = byte
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0x82f63b78 : value >>> 1
  return value
})

/**
 * The checksum used by LevelDB: CRC32C, rotated and offset, so that checksums of
 * data that contains checksums stay reliable.
 */
export function maskedCrc32c(bytes: Buffer, from: number, to: number): number {
  let sum = 0xffffffff
  for (let at = from; at < to; at++) {
    sum = (sum >>> 8) ^ (castagnoli[(sum ^ (bytes[at] as number)) & 0xff] as number)
  }
  sum = ~sum >>> 0
  return (((sum >>> 15) | (sum << 17)) + 0xa282ead8) >>> 0
}
