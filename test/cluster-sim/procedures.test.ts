import { lastRelease } from './host/world.ts'
import { identityCases } from './procedures/identity/cases.ts'
import { serverChanges } from './procedures/servers.ts'
import { testProcedures } from './procedures/site.ts'
import { securedByHand } from './procedures/tls.ts'

testProcedures({ ...identityCases, ...serverChanges, ...securedByHand }, [1], ['current', lastRelease])
