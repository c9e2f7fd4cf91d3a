import { texts as access } from './access/en.ts'
import { texts as alerts } from './alerts/en.ts'
import { texts as general } from './general/en.ts'
import { texts as health } from './health/en.ts'
import { texts as incidents } from './incidents/en.ts'
import { texts as mesh } from './mesh/en.ts'
import { texts as namespaces } from './namespaces/en.ts'
import { texts as peers } from './peers/en.ts'
import { texts as plans } from './plans/en.ts'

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
