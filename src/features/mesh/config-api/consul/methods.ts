/** The config entry RPC methods that Consul agents call. The agents expect encoded values in a byte string. */
import { encodeValues, numberOf, textOf, type Fields, type Value } from '../../../../formats/msgpack/value.ts'
import {
  freshnessOf,
  pathOf,
  put,
  queryOf,
  read,
  type Methods,
} from '../../../../consul-rpc/methods/method.ts'
import { membersOf } from '../../../../records/decode.ts'
import { configEntry, entryFromJson, entryJson, isEntryKind } from '../../entries/entry.ts'
import { entryFieldsIn, packedEntry } from './msgpack.ts'

function packed(json: unknown): Value {
  const { Kind } = membersOf(json)
  return isEntryKind(Kind) ? packedEntry(entryFromJson(Kind, json)) : undefined
}

/** Includes the kinds and fields that we do not support, so that the endpoint rejects them. */
function bodyOf(fields: Fields): object {
  const Kind = textOf(fields['Kind'])
  if (!isEntryKind(Kind)) return { Kind }
  const unknown = (configEntry.unread?.(fields) ?? []).map((path) => [path, true] as const)
  return { ...entryJson(configEntry.read(fields)), ...Object.fromEntries(unknown) }
}

function queryFor(args: Fields): string {
  const cas = textOf(args['Op']).endsWith('-cas') && String(numberOf(entryFieldsIn(args)['ModifyIndex']))
  return queryOf({ dc: textOf(args['Datacenter']), cas })
}

export const entryMethods: Methods = {
  'ConfigEntry.Get': {
    ...read('/v1/config/{Kind}/{Name}', () => ({})),
    result: (json, reply, { Kind }) =>
      encodeValues(...(json === null ? [''] : [textOf(Kind), packed(json)]), freshnessOf(reply)),
  },
  'ConfigEntry.List': {
    ...read('/v1/config/{Kind}', () => ({})),
    result(json, reply, args) {
      const Kind = textOf(args['Kind'])
      // The agent decodes all entries as the one kind that it named.
      const Entries = Array.isArray(json) && Kind !== '' ? json.map(packed) : []
      return encodeValues(Entries.length, Kind, { Kind, Entries, ...freshnessOf(reply) })
    },
  },
  'ConfigEntry.Apply': {
    request: (args) => ({ ...put('/v1/config', bodyOf(entryFieldsIn(args))), query: queryFor(args) }),
    result: (json) => json === true,
  },
  'ConfigEntry.Delete': {
    request: (args) => ({
      method: 'DELETE',
      path: pathOf('/v1/config/{Kind}/{Name}', entryFieldsIn(args)),
      query: queryFor(args),
    }),
    result: (json) => ({ Deleted: json !== false }),
  },
}
