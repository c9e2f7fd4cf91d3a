/** The part of the tar format (ustar) that an archive of a few files needs. */

/** Chunk size for compression. Each chunk costs a turn of the event loop, and a log entry during a restore. */
export const chunkBytes = 65_536

export const blockBytes = 512
/** Two empty blocks. */
export const tarEnd = Buffer.alloc(2 * blockBytes)

export interface TarEntry {
  readonly name: string
  readonly size: number
}

const sizeField = { at: 124, length: 12 }
const sumField = { at: 148, length: 8 }
/** Larger sizes do not fit into eleven octal digits and are stored as a binary number, marked by the first bit. */
const octalSizeMax = 8 ** 11 - 1

export function tarHeader({ name, size }: TarEntry, modifiedMs: number): Buffer {
  const header = Buffer.alloc(blockBytes)
  header.write(name, 0)
  header.write('0000600\0', 100)
  header.write('0000000\0', 108)
  header.write('0000000\0', 116)
  if (size <= octalSizeMax) header.write(`${octal(size, 11)}\0`, sizeField.at)
  else {
    header[sizeField.at] = 0x80
    header.writeBigUInt64BE(BigInt(size), sizeField.at + 4)
  }
  header.write(`${octal(Math.floor(modifiedMs / 1_000), 11)}\0`, 136)
  header.write('0', 156)
  header.write('ustar\x0000', 257)
  header.write(`${octal(sumOf(header), 6)}\0 `, sumField.at)
  return header
}

/** Undefined if the block is not a header. An empty name marks the end of the archive. */
export function readTarHeader(header: Buffer): TarEntry | undefined {
  if (header[0] === 0) return { name: '', size: 0 }
  if (Number.parseInt(text(header, sumField), 8) !== sumOf(header)) return undefined
  const size =
    header[sizeField.at] === 0x80
      ? Number(header.readBigUInt64BE(sizeField.at + 4))
      : Number.parseInt(text(header, sizeField), 8)
  return Number.isSafeInteger(size) ? { name: text(header, { at: 0, length: 100 }), size } : undefined
}

/** Size of the padding after a file. */
export function paddingOf(size: number): number {
  return (blockBytes - (size % blockBytes)) % blockBytes
}

function text(header: Buffer, { at, length }: { readonly at: number; readonly length: number }): string {
  return header.toString('latin1', at, at + length).split('\0', 1)[0] as string
}

/** The sum of all bytes, with those of the checksum itself counted as spaces. */
function sumOf(header: Buffer): number {
  let sum = 0
  for (const [at, byte] of header.entries()) {
    sum += at >= sumField.at && at < sumField.at + sumField.length ? 0x20 : byte
  }
  return sum
}

const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0')
