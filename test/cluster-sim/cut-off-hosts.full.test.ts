import { lastRelease } from './host/world.ts'
import { allHostsCutOff } from './procedures/cut-off-hosts.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures(allHostsCutOff(200), [1], ['current', lastRelease])
