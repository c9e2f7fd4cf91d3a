import { lastRelease } from './host/world.ts'
import { identityCases } from './procedures/identity/cases.ts'
import { serverChanges } from './procedures/servers.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures({ ...identityCases, ...serverChanges }, [2, 3, 4, 5], ['current', lastRelease])
