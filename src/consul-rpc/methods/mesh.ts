/** There is no service mesh, so these methods find nothing. */
import { encodeValues, fieldsOf, listOf, textOf } from '../../base/msgpack/value.ts'
import { done, freshnessOf, pathOf, put, queryOf, read, type Json, type Methods } from './method.ts'

/** Agents expect configuration entries as encoded values in a byte string. */
const entries = (...values: readonly unknown[]): Buffer => encodeValues(...values)

export const meshMethods: Methods = {
  'ConfigEntry.Get': {
    ...read('/v1/config/{Kind}/{Name}', () => ({})),
    result: (_, reply) => entries('', freshnessOf(reply)),
  },
  'ConfigEntry.List': {
    ...read('/v1/config/{Kind}', () => ({})),
    result: (_, reply, { Kind }) => entries(0, textOf(Kind), { Kind, Entries: [], ...freshnessOf(reply) }),
  },
  // Agents need this before they register a service with a sidecar. This list is always empty, and can be waited for.
  'ConfigEntry.ResolveServiceConfig': {
    ...read('/v1/config/service-defaults', () => ({})),
    result: (_, reply) => entries({ ProxyConfig: null, UpstreamConfigs: null, ...freshnessOf(reply) }),
  },
  // These are refused, with the reason.
  'ConfigEntry.Apply': { request: () => put('/v1/config'), result: done },
  'ConfigEntry.Delete': { request: () => put('/v1/config'), result: done },
  'Intention.Apply': { request: () => put('/v1/connect/intentions/exact'), result: done },

  // Agents require the structure, even if it is empty.
  'Internal.ServiceTopology': read('/v1/config/service-defaults', () => ({
    ServiceTopology: { MetricsProtocol: 'tcp', TransparentProxy: false },
  })),
  'Internal.GatewayIntentions': read('/v1/connect/intentions', (Intentions) => ({ Intentions })),
  'Intention.List': read('/v1/connect/intentions', (Intentions) => ({ Intentions })),
  'Intention.Get': { ...read('/v1/connect/intentions/{IntentionID}', () => ({})), expects: [] },
  'Intention.Match': read('/v1/connect/intentions', (_, { Match }) => ({
    Matches: listOf(fieldsOf(Match)['Entries']).map(() => null),
  })),
  'Intention.Check': {
    request: ({ Datacenter, Check }) => {
      const { SourceName, DestinationName } = fieldsOf(Check)
      const query = {
        dc: textOf(Datacenter),
        source: textOf(SourceName),
        destination: textOf(DestinationName),
      }
      return { method: 'GET', path: pathOf('/v1/connect/intentions/check', {}), query: queryOf(query) }
    },
    result: (json) => json as Json,
  },
}
