import { RegistryError } from './failure.ts'

/** A refusal by a server that could not ask a leader. Its state may lag behind, so agents forget nothing because of it. */
export class UnconfirmedError extends RegistryError {
  constructor({ code, status, message }: RegistryError) {
    super(code, status, message)
  }
}
