import type { Translation } from '../types.ts'
import type { texts as english } from './en.ts'

export const texts: Translation<typeof english> = {
  zoneIsDown: '可用区 {name} 不可用',
  zoneFails: '可用区 {name} 出现故障',
  hostFails: '{name} 上的服务出现故障',
  upstreamIsUnavailable: '所需的 {name} 不可用',
  callsToAreDenied: '对 {name} 的调用被拒绝',
  intentionDeniesTo: '调用规则拒绝了对 {name} 的调用',
  intentionDeniesFromTo: '调用规则拒绝了 {source} 对 {name} 的调用',
  kindZone: '可用区',
  kindIntention: '调用规则',
  likelyCause: '可能的根因',
  likelyCauseOf: '可能是 {count} 个相关故障的根因',
  likelyTakesDown: '可能因此不可用：{names}',
  incidentFor: '已持续 {time}',
  incidentAffects: '影响 {count} 个服务',
  relatedFailures: '{count} 个相关故障',
  otherIncidents: '另有 {count} 起故障',
  affectedNames: '受影响：{names}',
  alsoAffected: '同样受影响：{names}',
  justBefore: '此前的变更（{time}）：{change}',
  calledInMaintenance: '其他服务在调用它，但它的所有实例都在维护中',
  calledWithoutInstance: '其他服务在调用它，但它没有可用的实例',
  neededCallsDenied: '{count} 个必需的调用被拒绝',
  nodesFailHere: '其 {total} 个节点中有 {count} 个出现严重故障',
  servicesFailHere: '其 {total} 个服务中有 {count} 个仅在此处出现故障',
}
