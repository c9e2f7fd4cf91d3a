import { lastRelease } from './host/world.ts'
import { clusterChoice } from './procedures/cluster-choice.ts'
import { serverChanges } from './procedures/servers.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures({ ...clusterChoice, ...serverChanges }, [2, 3, 4, 5], ['current', lastRelease])
