/** Short joins must not change which cluster an agent belongs to. */
import { lastRelease } from './host/world.ts'
import { largePools } from './large-pools.ts'
import { clusterChoice } from './procedures/cluster-choice.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures(clusterChoice, [1], ['current', lastRelease], largePools)
