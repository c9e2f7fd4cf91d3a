import { fleets } from './procedures/enrolment/fleets.ts'
import { lives } from './procedures/enrolment/hosts.ts'
import { interruptions } from './procedures/enrolment/interruptions.ts'
import { keyChanges } from './procedures/enrolment/keys.ts'
import { restores } from './procedures/enrolment/restores.ts'
import { testProcedures } from './procedures/site.ts'

testProcedures({ ...lives, ...interruptions, ...restores, ...fleets, ...keyChanges }, [1], ['current'])
