/** Thrown by `Reader`. Callers convert it to an error that describes their own data. */
export class Malformed extends Error {
  /** The minimum number of bytes that are missing. 0 if more bytes cannot help. */
  readonly missingBytes: number

  constructor(reason: string, missingBytes = 0) {
    super(reason)
    this.missingBytes = missingBytes
  }
}
