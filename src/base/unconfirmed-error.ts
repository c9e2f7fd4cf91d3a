import { RegistryError } from './failure.ts'

/** A rejection by a server that could not reach a leader. Its state may be stale, so agents do not discard data because of it. */
export class UnconfirmedError extends RegistryError {
  constructor({ code, status, message }: RegistryError) {
    super(code, status, message)
  }
}
