import type { ApiReply, ApiRequest } from '../ports/request.ts'

/** The same handler, but requests without a token use this one. An empty secret changes nothing. */
export function withToken<Request extends ApiRequest>(
  handler: (request: Request) => Promise<ApiReply>,
  secret: () => string,
): (request: Request) => Promise<ApiReply> {
  return (request) => {
    const token = request.headers['x-consul-token'] ? '' : secret()
    if (token === '') return handler(request)
    return handler({ ...request, headers: { ...request.headers, 'x-consul-token': token } })
  }
}
