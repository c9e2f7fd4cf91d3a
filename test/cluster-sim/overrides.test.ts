import { lastRelease } from './host/world.ts'
import { overrideFailovers } from './procedures/overrides.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures(overrideFailovers, [1], ['current', lastRelease])
