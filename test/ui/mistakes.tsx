/** `tsc -p ui` must reject each of these. */
import type { RaftConfiguration } from '../../sdk/src/gen/api.ts'
import { request, type ApiRequest } from '../../ui/data/request.ts'
import { say } from '../../ui/parts/language.tsx'

export const mistakes = [
  // @ts-expect-error no such element
  <buton />,
  // @ts-expect-error no such listener
  <button onclik={() => {}} />,
  // @ts-expect-error no such property of the event
  <button onClick={(event) => event.targt} />,
  // @ts-expect-error no such route
  request('GET /v1/operator/cluster'),
  // @ts-expect-error the route has another response
  request('GET /v1/catalog/nodes') satisfies ApiRequest<RaftConfiguration>,
  // @ts-expect-error no such query parameter
  request('GET /v1/catalog/nodes', { query: { filtr: '' } }),
  // @ts-expect-error no such parameter of the text
  say('leads', { nmae: 'a' }),
]
