import { lastRelease } from './host/world.ts'
import { clusterChoice } from './procedures/cluster-choice.ts'
import { serverChanges } from './procedures/servers.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures({ ...clusterChoice, ...serverChanges }, [1], ['current', lastRelease])
