import { RegistryError, failures } from '../../base/failure.ts'

const { status, say } = failures['link.lost']

interface Loss {
  readonly unsent: boolean
  readonly reached?: boolean
}

/** The stream to a server broke, or failed to open, before the reply arrived. */
export class LinkLost extends RegistryError {
  /** True if the request certainly did not reach a handler. Then even a write can go to another server. */
  readonly unsent: boolean
  /**
   * True if the server was reachable at first and had the request until now, possibly as a blocking query.
   */
  readonly reached: boolean

  constructor(address: string, { unsent, reached = !unsent }: Loss) {
    super('link.lost', status, say({ address }))
    this.unsent = unsent
    this.reached = reached
  }
}
