/** Sends metrics to a statsd or DogStatsD daemon, at the end of each interval. */
import { createSocket, type Socket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import { lookupOne } from '../../net/dial/lookup.ts'
import type { Address } from '../../base/address.ts'
import type { Labels } from '../../domain/metrics.ts'
import type { MetricReport } from '../../ports/metrics.ts'

/** Fits into one packet on every network. */
const packetBytesMax = 1_400

interface StatsdSettings {
  readonly address: Address
  /** `name:value` each, added to every line for DogStatsD. Undefined for statsd. */
  readonly tags: readonly string[] | undefined
}

/** UDP gives no feedback, so metrics are lost while the daemon is down. */
export class StatsdSender {
  readonly #settings: StatsdSettings
  readonly #socket: Socket

  constructor(settings: StatsdSettings) {
    this.#settings = settings
    this.#socket = createSocket(isIPv6(settings.address.host) ? 'udp6' : 'udp4')
    // Ignores names that cannot be resolved and closed ports; the next interval tries again.
    this.#socket.on('error', () => {})
  }

  send(report: MetricReport): void {
    const { address, tags } = this.#settings
    const all = [...packets(statsdLines(report, tags))]
    lookupOne(address.host)
      .then((host) => all.forEach((packet) => this.#socket.send(packet, address.port, host, () => {})))
      .catch(() => {})
  }

  close(): void {
    this.#socket.close()
  }
}

/** One line for each gauge, each counter that grew, and each distinct measurement with its count. */
export function* statsdLines(report: MetricReport, tags?: readonly string[]): Iterable<string> {
  // statsd has no labels, so their values become parts of the name.
  const nameWith = (name: string, labels: Labels): string =>
    tags ? name : [name, ...Object.values(labels)].join('.')
  for (const { name, value, labels = {} } of report.gauges)
    yield `${nameWith(name, labels)}:${value}|g${tagsOf(labels, tags)}`
  for (const { name, kind, labels, interval } of report.meters) {
    if (interval.count === 0) continue
    const fullName = nameWith(name, labels)
    const end = tagsOf(labels, tags)
    if (kind === 'counter') yield `${fullName}:${interval.sum}|c${end}`
    else
      for (const { value, count } of interval.distinct()) yield `${fullName}:${value}|ms${share(count)}${end}`
  }
}

/** One line stands for several measurements, as if only this share of them had been sent. */
function share(count: number): string {
  return count === 1 ? '' : `|@${1 / count}`
}

function tagsOf(labels: Labels, tags: readonly string[] | undefined): string {
  if (!tags) return ''
  const all = [...tags, ...Object.entries(labels).map(([name, value]) => `${name}:${value}`)]
  return all.length === 0 ? '' : `|#${all.join(',')}`
}

function* packets(lines: Iterable<string>): Iterable<string> {
  let packet = ''
  for (const line of lines) {
    if (packet.length + line.length >= packetBytesMax && packet !== '') {
      yield packet
      packet = ''
    }
    packet += packet === '' ? line : `\n${line}`
  }
  if (packet !== '') yield packet
}
