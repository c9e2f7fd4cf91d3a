import { lastRelease } from './host/world.ts'
import { allHostsCutOff, marks, returns } from './procedures/cut-off-hosts.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures({ ...allHostsCutOff(3), ...returns, ...marks }, [1], ['current', lastRelease])
