/** The agent's log: human-readable lines, or JSON with Consul's keys. */
import { pino, type Logger as Pino } from 'pino'
import { RegistryError } from '../base/failure.ts'
import { colorLevel } from './colored-lines.ts'
import type { Fields, LogFeed, LogLevel, LogOptions, Logger } from '../base/logger.ts'

/** The minimum level of lines that are written. */
export interface LogLevels {
  readonly level: LogLevel
  /** Overrides `level` for single areas such as `raft`. */
  readonly areaLevels: Readonly<Record<string, LogLevel>>
}

export interface LogSettings {
  readonly levels: LogLevels
  readonly json: boolean
  /** The levels have colours. */
  readonly isColored: boolean
  readonly write: (line: string) => void
  /** Receive the same lines, always without color. */
  readonly copies: readonly TakeLine[]
}

/** `level` is the level of the line. */
export type TakeLine = (line: string, level: LogLevel) => void

export interface AgentLog extends Logger, LogFeed {
  /** Changes the levels of the log itself. Followers keep their own. */
  setLevels(levels: LogLevels): void
}

/** Writes lines of at least `level`. Followers may choose other levels. */
export function openLog({ levels: first, json, isColored, write, copies }: LogSettings): AgentLog {
  const outlets = new LogSinks()
  let ends: (() => void)[] = []
  const setLevels = (levels: LogLevels): void => {
    for (const end of ends) end()
    ends = [
      outlets.add({ ...levels, json }, isColored && !json ? (line) => write(colorLevel(line)) : write),
      ...copies.map((copy) => outlets.add({ ...levels, json }, copy)),
    ]
  }
  setLevels(first)
  const options = {
    level: 'trace',
    base: null,
    messageKey: '@message',
    timestamp: () => `,"@timestamp":"${new Date().toISOString()}"`,
    formatters: { level: (label: string) => ({ '@level': label }), log: withCode },
    serializers: { error: describeError },
  }
  // Pino stores the rank of each line here before it writes the line.
  const stream = {
    ...asksForRank,
    lastLevel: 0,
    write: (line: string) => outlets.write(line, stream.lastLevel),
  }
  return Object.assign(new PinoLog(pino(options, stream), outlets), { setLevels })
}

const asksForRank = { [Symbol.for('pino.metadata')]: true }
const { values: ranks } = pino.levels
const { debug = 20, info = 30, warn = 40, error = 50 } = ranks

interface LogSink {
  readonly rank: number
  readonly areaRanks: ReadonlyMap<string, number>
  readonly take: TakeLine
}

/** All readers of the log. */
class LogSinks {
  /** The lowest rank that any reader needs. */
  rankMin = Infinity
  readonly #outlets = new Set<LogSink>()

  add({ level, areaLevels = {}, json }: LogOptions & Partial<LogLevels>, take: TakeLine): () => void {
    const outlet: LogSink = {
      rank: ranks[level] as number,
      areaRanks: new Map(Object.entries(areaLevels).map(([area, own]) => [area, ranks[own] as number])),
      take: json ? take : (line, lineLevel) => take(asConsul(line), lineLevel),
    }
    this.#outlets.add(outlet)
    this.#measure()
    return () => {
      this.#outlets.delete(outlet)
      this.#measure()
    }
  }

  write(line: string, lineRank: number): void {
    const level = pino.levels.labels[lineRank] as LogLevel
    for (const { rank, areaRanks, take } of this.#outlets) {
      const own = areaRanks.size > 0 ? areaRanks.get(areaOf(line)) : undefined
      if (lineRank >= (own ?? rank)) take(line, level)
    }
  }

  #measure(): void {
    this.rankMin = Math.min(
      ...[...this.#outlets].flatMap(({ rank, areaRanks }) => [rank, ...areaRanks.values()]),
    )
  }
}

const areaOf = (line: string): string => /"@module":"([^"]*)"/.exec(line)?.[1] ?? ''

class PinoLog implements Logger, LogFeed {
  readonly #pino: Pino
  readonly #outlets: LogSinks

  constructor(logger: Pino, outlets: LogSinks) {
    this.#pino = logger
    this.#outlets = outlets
  }

  get isDebugEnabled(): boolean {
    return this.#outlets.rankMin <= debug
  }

  debug(sentence: string, fields?: Fields): void {
    if (this.isDebugEnabled) this.#pino.debug(fields, sentence)
  }

  info(sentence: string, fields?: Fields): void {
    if (this.#outlets.rankMin <= info) this.#pino.info(fields, sentence)
  }

  warn(sentence: string, fields?: Fields): void {
    if (this.#outlets.rankMin <= warn) this.#pino.warn(fields, sentence)
  }

  error(sentence: string, fields?: Fields): void {
    if (this.#outlets.rankMin <= error) this.#pino.error(fields, sentence)
  }

  child({ area, ...fields }: Fields): Logger {
    const added = area === undefined ? fields : { '@module': area, ...fields }
    return new PinoLog(this.#pino.child(added), this.#outlets)
  }

  follow(options: LogOptions, take: (line: string) => void): () => void {
    return this.#outlets.add(options, take)
  }
}

/** Log parsers may expect Consul's format: `2026-12-17T09:12:32.091Z [INFO]  raft: leader found: leader=server-1 term=2` */
function asConsul(line: string): string {
  const {
    '@level': level,
    '@timestamp': time,
    '@module': area,
    '@message': sentence,
    ...fields
  } = parse(line)
  const facts = Object.entries(fields).map(([name, value]) => ` ${name}=${factText(value)}`)
  const rank = `[${level.toUpperCase()}]`.padEnd(7)
  const place = area === undefined ? 'agent' : `agent.${area}`
  return `${time} ${rank} ${place}: ${sentence}${facts.length > 0 ? ':' : ''}${facts.join('')}\n`
}

function factText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(factText).join(', ')}]`
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return /^[^\s"\p{C}]+$/u.test(text) ? text : quoted(text)
}

/** Control characters would otherwise change the terminal that shows the log. */
function quoted(text: string): string {
  return JSON.stringify(text).replaceAll(/\p{C}/gu, (char) =>
    char.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  )
}

interface Line extends Fields {
  readonly '@level': string
  readonly '@timestamp': string
  readonly '@module'?: string
  readonly '@message': string
}

const parse = (line: string): Line => JSON.parse(line) as Line

/** Expected failures also log their code, which `docs/errors.md` explains. */
function withCode(fields: Fields): Fields {
  return fields['error'] instanceof RegistryError ? { ...fields, code: fields['error'].code } : fields
}

/** Expected failures log their message only; internal errors log a stack trace. */
function describeError(error: unknown): unknown {
  if (!(error instanceof Error)) return error
  const cause = error.cause === undefined ? '' : `; cause: ${describeError(error.cause)}`
  return (error instanceof RegistryError || 'code' in error ? error.message : error.stack) + cause
}
