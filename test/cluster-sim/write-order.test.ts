import { testProcedures } from './procedures/site.ts'
import { lateWrites } from './procedures/late-writes.ts'
import { lastRelease } from './host/world.ts'

testProcedures(lateWrites, [1], ['current', lastRelease])
