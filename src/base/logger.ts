export type Fields = Readonly<Record<string, unknown>>

/**
 * Messages are constant; variable parts are fields. error: broken now; warn: will break; info: rare and
 * useful for operators; debug: everything else.
 */
export interface Logger {
  /** Whether debug messages are written anywhere. Check it before computing expensive fields. */
  readonly isDebugEnabled?: boolean
  debug(sentence: string, fields?: Fields): void
  info(sentence: string, fields?: Fields): void
  warn(sentence: string, fields?: Fields): void
  error(sentence: string, fields?: Fields): void
  /** Returns the same log with fields added to every line, such as `{ area: 'raft' }`. */
  child(fields: Fields): Logger
}

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error'

/** Access to the log lines as they are written. */
export interface LogFeed {
  /**
   * Calls `take` with every line of at least this level, including the newline, whatever level is written elsewhere. The returned
   * function unsubscribes.
   */
  follow(options: LogOptions, take: (line: string) => void): () => void
}

export interface LogOptions {
  readonly level: LogLevel
  readonly json: boolean
}

const ignore = (): void => {}

export const silentLogger: Logger = {
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
  child: () => silentLogger,
}
