import { lastRelease } from './host/world.ts'
import { roleChanges } from './procedures/roles.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures(roleChanges, [1], ['current', lastRelease])
