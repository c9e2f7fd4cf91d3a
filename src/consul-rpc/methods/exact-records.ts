/**
 * The records of a node, which its agent compares with its own. All requests have `exactHeader`, so their JSON distinguishes null from
 * empty lists and objects, and goes to the agent as it is.
 */
import { numberOf, type Fields } from '../../formats/msgpack/value.ts'
import { done, jsonValueOf, put, read, type Json, type Methods, type Parameters } from './method.ts'
import { exactCheckResult, rowsOf } from './records.ts'

interface NodeWithServices {
  readonly Node: Json | null
  readonly Services: Json | readonly Json[] | null
}

/** The staleness that an agent accepts when it syncs its node. Reads for its HTTP clients, DNS and checks use other values. */
const comparisonStaleNs = 2e9

function viewOf({ MaxStaleDuration, MinQueryIndex }: Fields): Parameters {
  return { registered: numberOf(MaxStaleDuration) === comparisonStaleNs && numberOf(MinQueryIndex) === 0 }
}

export const exactRecordMethods: Methods = {
  'Catalog.Register': {
    request: (args) => put('/v1/catalog/register', jsonValueOf({ ...args, Token: undefined })),
    result: done,
  },
  'Catalog.NodeServices': read('/v1/catalog/node/{Node}', (json) => ({ NodeServices: json }), viewOf),
  'Catalog.NodeServiceList': read(
    '/v1/catalog/node-services/{Node}',
    (json) => {
      const { Node, Services } = (json ?? { Node: null, Services: null }) as NodeWithServices
      return { NodeServices: { Node, Services } }
    },
    viewOf,
  ),
  'Health.NodeChecks': read(
    '/v1/health/node/{Node}',
    (json) => ({
      HealthChecks: rowsOf(json).map(exactCheckResult),
    }),
    viewOf,
  ),
}
