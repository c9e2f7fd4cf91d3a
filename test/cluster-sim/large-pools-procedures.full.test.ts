/** Short joins must not change which cluster an agent belongs to. */
import { lastRelease } from './host/world.ts'
import { largePools } from './large-pools.ts'
import { identityCases } from './procedures/identity/cases.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures(identityCases, [1], ['current', lastRelease], largePools)
