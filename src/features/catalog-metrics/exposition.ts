/** Writes gauges in the Prometheus text format, incrementally and within a size limit. */
import { promHeading, promSample } from '../../formats/prometheus.ts'
import type { Steps } from '../../base/steps.ts'

/** A sample's value, followed by the value of each label. It lacks any further labels. */
export type Sample = readonly [value: number, ...labels: string[]]

export interface Family {
  readonly name: string
  readonly help: string
  readonly labels: readonly string[]
  /** A long scan yields undefined periodically, so that it can be paused. */
  samples(): Iterable<Sample | undefined>
}

interface Size {
  readonly series: number
  readonly bytes: number
}

/** Names may be long, so the series limit also implies a byte limit. */
const bytesPerSeriesMax = 256
const pieceLength = 65_536

/** A metric family is written completely or not at all, because alerts would mistake a missing series for a missing instance. */
export function* exposition(families: readonly Family[], seriesMax: number): Steps<readonly Buffer[]> {
  let room: Size = { series: seriesMax, bytes: seriesMax * bytesPerSeriesMax }
  let pieces: readonly Buffer[] = []
  let omitted = 0
  for (const family of families) {
    const written = yield* write(family, room)
    if (written) {
      pieces = pieces.concat(written.pieces)
      room = { series: room.series - written.series, bytes: room.bytes - written.bytes }
    } else omitted++
  }
  const name = 'consul_catalog_metrics_omitted'
  const help = 'Number of metrics omitted because of telemetry.catalog_metrics_max_series'
  return [...pieces, Buffer.from(promHeading(name, 'gauge', help) + promSample(name, [], omitted))]
}

/** Returns undefined if the family does not fit. */
function* write(
  family: Family,
  room: Size,
): Steps<(Size & { readonly pieces: readonly Buffer[] }) | undefined> {
  const pieces: Buffer[] = []
  let [text, series, bytes] = [promHeading(family.name, 'gauge', family.help), 0, 0]
  for (const sample of family.samples()) {
    yield
    if (!sample) continue
    const line = lineOf(family, sample)
    if (++series > room.series || (bytes += line.length) > room.bytes) return undefined
    text += line
    if (text.length < pieceLength) continue
    pieces.push(Buffer.from(text))
    text = ''
  }
  return { series, bytes, pieces: [...pieces, Buffer.from(text)] }
}

function lineOf({ name, labels }: Family, [value, ...values]: Sample): string {
  return promSample(
    name,
    labels.slice(0, values.length).map((label, at) => [label, values[at] ?? '']),
    value,
  )
}
