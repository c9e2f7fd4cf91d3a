import { forEachInSteps, isShort, runSteps, TimeSlice, type Steps } from '../base/steps.ts'
import { growList, releaseList } from '../system/growing-lists.ts'
import { memory } from '../system/memory.ts'
import type { Pages } from '../state/reader.ts'

export function encodeJson(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value))
}

/** A text that is too long to hold in memory. It is encoded while it is read, separately for each reader, from the same records. */
export type LongText = AsyncIterable<Buffer>

export type Encoded = Buffer | LongText

/** A longer list becomes a `LongText`. Finding that out takes as much memory, so the limit is lower on a small host. */
const wholeBytesMax = (): number => Math.min(16_777_216, memory.totalBytes / 6)
/** In characters. A list is encoded and sent in pieces of about this length. */
const pieceLength = 262_144
/** A list of few rows with less text does not wait for memory. */
const smallLengthMax = 65_536
/** Every so many rows are measured to estimate the length of a list. A prime, so that a repeating pattern does not mislead. */
const sampleDistance = 127
/** Shorter lists are not worth an estimate. */
const estimatedBytesMin = 1_048_576

/** Returns undefined to omit the row. It may run again later, with the same result. */
type RowText<Row> = (row: Row) => string | undefined

/** Encodes a JSON list with the text of each row. A long list takes several turns of the event loop. */
export function encodeRows<Row>(rows: readonly Row[], rowText: RowText<Row>): Encoded | Promise<Encoded> {
  if (!isShort(rows.length)) return encodePages([rows], rowText)
  const slice = new TimeSlice()
  let text = ''
  let next = 0
  while (next < rows.length) {
    if (next > 0 && (text.length >= pieceLength || slice.isUsedUp)) {
      // A list that has to wait starts over, so that it holds no text meanwhile.
      if (text.length >= smallLengthMax && !memory.hasRoom('lists', text.length))
        return encodePages([rows], rowText)
      return collect([rows], rowText, piecesOf([rows.slice(next)], rowText, text), text.length)
    }
    text += withComma(rowText(rows[next++] as Row))
  }
  return Buffer.from(`[${text.slice(1)}]`)
}

/** Encodes the rows whose JSON the filter keeps. `toJson` returns undefined to omit a row. */
export function encodeCached<Row>(
  rows: readonly Row[],
  toJson: (row: Row) => object | undefined,
  { keep }: { keep(json: object): boolean },
): Encoded | Promise<Encoded> {
  return encodeRows(rows, (row) => {
    const json = toJson(row)
    return json && keep(json) ? JSON.stringify(json) : undefined
  })
}

/** Like `encodeRows`, for a paged list that may be read several times. */
export function encodePages<Row>(pages: Pages<Row>, rowText: RowText<Row>): Promise<Encoded> {
  return collect(pages, rowText)
}

/** Wraps an encoded text in a prefix and a suffix. */
export function enclosed(before: string, encoded: Encoded, after: string): Encoded {
  const [head, tail] = [Buffer.from(before), Buffer.from(after)]
  if (Buffer.isBuffer(encoded)) return Buffer.concat([head, encoded, tail])
  return {
    async *[Symbol.asyncIterator]() {
      yield head
      yield* encoded
      yield tail
    },
  }
}

/** For readers that need the whole text in memory. */
export function wholeOf(encoded: Encoded): Buffer | Promise<Buffer> {
  return Buffer.isBuffer(encoded) ? encoded : readAll(encoded)
}

async function readAll(text: LongText): Promise<Buffer> {
  const pieces: Buffer[] = []
  for await (const piece of text) pieces.push(piece)
  return joined(pieces)
}

const withComma = (row: string | undefined): string => (row === undefined ? '' : `,${row}`)

/** Replaces the first comma. */
const openBracket = 0x5b

/** `start` is the text of earlier rows, with a comma before each. */
async function* piecesOf<Row>(
  pages: Pages<Row>,
  rowText: RowText<Row>,
  start: string,
): AsyncGenerator<Buffer> {
  let text = start
  let isFirst = true
  const take = (): Buffer => {
    const piece = Buffer.from(text)
    if (isFirst) piece[0] = openBracket
    isFirst = false
    text = ''
    // Many readers may each encode a piece before the first of them is counted.
    memory.noteGrowth(piece.length)
    return piece
  }
  const slice = new TimeSlice()
  await slice.renew()
  for (const rows of pages) {
    for (const row of rows) {
      text += withComma(rowText(row))
      if (text.length >= pieceLength) yield take()
      if (slice.isUsedUp) await slice.renew()
    }
    // Pages of deleted keys are empty, but take time too.
    if (slice.isUsedUp) await slice.renew()
  }
  text += isFirst && text === '' ? '[]' : ']'
  yield take()
}

/**
 * Joins the pieces unless they are too long. A long text does not keep its beginning for the readers, because each stalled
 * client would hold a copy of it. `begun` continues a text of `begunLength`.
 */
async function collect<Row>(
  pages: Pages<Row>,
  rowText: RowText<Row>,
  begun?: AsyncGenerator<Buffer>,
  begunLength = pieceLength,
): Promise<Encoded> {
  const pieces: Buffer[] = []
  let bytes = 0
  let rows = 0
  let looksLong: boolean | undefined
  const counting: RowText<Row> = (row) => {
    rows += 1
    return rowText(row)
  }
  try {
    if (begunLength >= smallLengthMax) await growList(pieces, begunLength)
    for await (const piece of begun ?? piecesOf(pages, counting, '')) {
      bytes += piece.length
      // The sample visits all pages again, which would slow a list that fits by a third.
      const mayBeLong =
        bytes >= estimatedBytesMin && (bytes / rows) * (pages.rowsMax ?? Infinity) > wholeBytesMax()
      if (mayBeLong) looksLong ??= await runSteps(looksTooLong(pages, rowText))
      if (looksLong || bytes > wholeBytesMax()) return longText(pages, rowText)
      pieces.push(piece)
      if (piece.length >= pieceLength) await growList(pieces, piece.length)
    }
    return await joined(pieces)
  } finally {
    releaseList(pieces)
  }
}

function longText<Row>(pages: Pages<Row>, rowText: RowText<Row>): LongText {
  return { [Symbol.asyncIterator]: () => piecesOf(pages, rowText, '') }
}

/**
 * Spares a long list from being encoded up to the limit in vain. It goes by the median of a sample, because a few large rows
 * must not turn a short list into a `LongText`, which its readers cannot share.
 */
function* looksTooLong<Row>(pages: Pages<Row>, rowText: RowText<Row>): Steps<boolean> {
  const lengths: number[] = []
  let count = 0
  for (const rows of pages) {
    for (let at = lengths.length * sampleDistance - count; at < rows.length; at += sampleDistance)
      yield lengths.push(withComma(rowText(rows[at] as Row)).length)
    count += rows.length
    yield
  }
  const median = lengths.toSorted((a, b) => a - b)[lengths.length >> 1] ?? 0
  return !isShort(count) && count * median > wholeBytesMax()
}

async function joined(pieces: readonly Buffer[]): Promise<Buffer> {
  if (pieces.length === 1) return pieces[0] as Buffer
  const whole = Buffer.allocUnsafeSlow(pieces.reduce((bytes, { length }) => bytes + length, 0))
  let at = 0
  await forEachInSteps(pieces, (piece) => (at += piece.copy(whole, at)))
  return whole
}
