/** Reads a stream to its end, or until the result is longer than `bytesMax`. A pipe may never end. */
export async function readUpTo(stream: AsyncIterable<Buffer>, bytesMax = Infinity): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream) {
    chunks.push(chunk)
    if ((bytes += chunk.length) > bytesMax) break
  }
  return Buffer.concat(chunks)
}
