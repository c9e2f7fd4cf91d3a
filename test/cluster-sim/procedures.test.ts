import { lastRelease } from './host/world.ts'
import { rebuilds } from './procedures/rebuilds.ts'
import { serverChanges } from './procedures/servers.ts'
import { testProcedures } from './procedures/site.ts'
import { twoClusters } from './procedures/two-clusters.ts'

testProcedures({ ...twoClusters, ...serverChanges, ...rebuilds }, [1], ['current', lastRelease])
