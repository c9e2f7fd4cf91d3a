/** Asks the servers whether a namespace exists. Agents keep no list, because their token may not read it. */
import { codeOf } from '../../base/error-code.ts'
import { Listeners } from '../../base/listeners.ts'
import { namespaceHeader } from '../../domain/namespace.ts'
import { apiRequest, boundTo, type ApiHandler, type ApiReply, type ApiRequest } from '../../ports/request.ts'
import { existencePath } from '../api/routes.ts'

export const isUnknownNamespace = (reply: ApiReply): boolean =>
  reply.status === 400 && codeOf(reply) === 'namespace.unknown'

export class NamespaceProbe {
  /** A server has answered from the namespace, or has confirmed with the leader that there is none. */
  readonly results = new Listeners<[name: string, exists: boolean]>()
  readonly #ask: ApiHandler

  /** `ask` must bypass all caches. */
  constructor(ask: ApiHandler) {
    this.#ask = ask
  }

  /** Status 200 if it exists. Callers share no request, because each must see a creation that came just before. */
  async check(name: string): Promise<ApiReply> {
    const reply = await this.#ask({ ...apiRequest('GET', existencePath), namespace: name })
    if (reply.status === 200 && namespaceHeader in reply.headers) this.results.notify(name, true)
    else if (isUnknownNamespace(reply)) this.results.notify(name, false)
    return reply
  }

  /** Binds a handler to a namespace, and notices when that is gone. */
  bind<Request extends ApiRequest>(name: string, next: (request: Request) => Promise<ApiReply>): typeof next {
    const bound = boundTo(name, next)
    const look = (reply: ApiReply): ApiReply => {
      // The reply may be from another datacenter, so it is only a reason to ask.
      if (isUnknownNamespace(reply)) void this.check(name)
      return reply
    }
    return (request) => bound(request).then(look)
  }
}
