/** Requests to the registry, through the agent's own API. */
import type { Arguments, Located, ResponseOf, Route, Sent } from '../../../sdk/src/transport/request.ts'
import type { TransactionOperation, TransactionOutcome } from '../../../sdk/src/gen/api.ts'
import type { Cancellation } from '../../base/cancellation.ts'
import { ReplyError } from '../../base/reply-error.ts'
import { apiCall, type ApiHandler, type ApiReply } from '../../ports/request.ts'

export class RegistryRefusal extends ReplyError {
  /** For a transaction: the error reasons, keyed by the position of their operation. */
  readonly operations: ReadonlyMap<number, string>

  constructor(reply: ApiReply) {
    const text = reply.body.toString()
    const isTransaction = reply.status === 409 && text.startsWith('{')
    const { Errors = [] } = isTransaction
      ? (JSON.parse(text) as { Errors?: NonNullable<TransactionOutcome['Errors']> })
      : {}
    super(reply, Errors[0]?.What)
    this.operations = new Map(Errors.map(({ OpIndex, What }) => [OpIndex, What]))
  }
}

/** Throws a `RegistryRefusal` unless the status is 200, or 404 for a read. */
export type AskRegistry = <R extends Route>(route: R, ...parts: Arguments<R>) => Promise<Reply<R>>

export type Reply<R extends Route> = ApiReply & Pick<Located<ResponseOf<R>>, 'response'>

export function asking(api: ApiHandler, cancellation?: Cancellation): AskRegistry {
  return async (route, ...parts) => {
    const request = apiCall(route, ...parts)
    const forget = cancellation?.onCancel(() => request.cancellation.cancel())
    const reply = await api(request).finally(forget)
    if (reply.status === 200 || (reply.status === 404 && request.method === 'GET')) return reply
    throw new RegistryRefusal(reply)
  }
}

export const jsonIn = <Json>({ body }: ApiReply & Pick<Located<Json>, 'response'>): Json =>
  JSON.parse(body.toString()) as Json

export type Operation = Sent<TransactionOperation>
