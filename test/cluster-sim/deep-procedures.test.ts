import { lastRelease } from './host/world.ts'
import { rebuilds } from './procedures/rebuilds.ts'
import { serverChanges } from './procedures/servers.ts'
import { testProcedures } from './procedures/site.ts'
import { twoClusters } from './procedures/two-clusters.ts'

testProcedures({ ...twoClusters, ...serverChanges, ...rebuilds }, [2, 3, 4, 5], ['current', lastRelease])
