import { serverChanges } from './procedures/servers.ts'
import { testProcedures } from './procedures/site.ts'
import { twoClusters } from './procedures/two-clusters.ts'

testProcedures({ ...twoClusters, ...serverChanges }, [1], ['current'])
