/** Who may call one service, or all services if the name is `*`. */
import { field } from '../../../../records/record.ts'
import { flag, list, number, text, texts, time, type TypeOf } from '../../../../records/types.ts'
import { block, foreign, foreignObject, head, omitted, pointer, tail, textMap } from './fields.ts'
import { headerMatch, pathMatch } from './shared.ts'

const permissionHeader = block({
  ...headerMatch,
  contains: omitted('Contains', text),
  ignoreCase: omitted('IgnoreCase', flag),
})
export type PermissionHeader = TypeOf<typeof permissionHeader>

const httpPermission = block({
  ...pathMatch,
  header: omitted('Header', list(permissionHeader)),
  methods: omitted('Methods', texts),
})
export type HttpPermission = TypeOf<typeof httpPermission>

export const intentionPermission = block({
  action: field('Action', text),
  http: pointer('HTTP', httpPermission),
  jwt: foreignObject('JWT'),
})
export type IntentionPermission = TypeOf<typeof intentionPermission>

export const intentionSource = block({
  name: field('Name', text),
  /** `allow` or `deny`; empty if there are permissions. */
  action: omitted('Action', text),
  permissions: omitted('Permissions', list(intentionPermission)),
  precedence: field('Precedence', number),
  legacyId: omitted('LegacyID', text),
  type: field('Type', text),
  description: omitted('Description', text),
  legacyMeta: omitted('LegacyMeta', textMap),
  /** In milliseconds since 1970. */
  legacyCreateTime: pointer('LegacyCreateTime', time),
  legacyUpdateTime: pointer('LegacyUpdateTime', time),
  peer: foreign('Peer', text),
  samenessGroup: foreign('SamenessGroup', text),
})
export type IntentionSource = TypeOf<typeof intentionSource>

export const serviceIntentions = block({
  ...head('service-intentions'),
  /** Sorted by precedence, the highest first. */
  sources: field('Sources', list(intentionSource), { empty: 'null' }),
  jwt: foreignObject('JWT'),
  ...tail,
})
export type ServiceIntentions = TypeOf<typeof serviceIntentions>

/** Of the intentions that match a call, only the one with the highest precedence counts. */
export function precedenceOf(source: string, destination: string): number {
  return (destination === '*' ? 6 : 9) - (source === '*' ? 1 : 0)
}
