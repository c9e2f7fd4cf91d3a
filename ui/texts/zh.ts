import { texts as access } from './access/zh.ts'
import { texts as alerts } from './alerts/zh.ts'
import { texts as general } from './general/zh.ts'
import { texts as health } from './health/zh.ts'
import { texts as incidents } from './incidents/zh.ts'
import { texts as mesh } from './mesh/zh.ts'
import { texts as namespaces } from './namespaces/zh.ts'
import { texts as peers } from './peers/zh.ts'
import { texts as plans } from './plans/zh.ts'

export const texts = {
  ...general,
  ...health,
  ...mesh,
  ...access,
  ...incidents,
  ...alerts,
  ...plans,
  ...namespaces,
  ...peers,
}
