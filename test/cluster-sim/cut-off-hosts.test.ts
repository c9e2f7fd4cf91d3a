import { lastRelease } from './host/world.ts'
import { allHostsCutOff, returns } from './procedures/cut-off-hosts.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures({ ...allHostsCutOff(3), ...returns }, [1], ['current', lastRelease])
